using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Attempts;

/// <summary>What a leader knows of the process of a logged attempt, beside its heartbeats.</summary>
internal enum Presence
{
    Unknown,

    /// <summary>It is the leader's own process, and still has the attempt.</summary>
    Here,

    /// <summary>Its node has started again.</summary>
    Gone,
}

/// <summary>
/// The logged attempts of one queue, whichever leader began them, and when this leader last heard of each. It is pure. Silence counts from when the
/// leader first sees an attempt, which is after any heartbeat that an earlier leader has confirmed.
/// </summary>
internal sealed class AttemptWatch
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ByteString, (LoggedAttempt Attempt, MonotonicTime HeardAt)> _byLane = [];
    private MonotonicTime _nextCheck;

    public int Count => _byLane.Count;

    public MonotonicTime NextCheck => Count == 0 ? MonotonicTime.Never : _nextCheck;

    /// <summary>Takes the lanes that have begun to run, or were cancelled while they ran.</summary>
    public void Read(ShardView view, IndexReader running)
    {
        for (; running.Peek(view.Tables) is { } index; running.Take())
        {
            ByteString lane = UnsafeByteOperations.UnsafeWrap(OwedKeys.LaneOfIndex(index));
            if (view.Tables.Lanes.Find(lane.Span)?.Head is not { Running: { } attempt } call)
            {
                continue;
            }

            if (!Has(lane, attempt))
            {
                _byLane[lane] = (attempt, view.Now);
            }

            if (call.Ending != Ending.None)
            {
                view.Interrupt(attempt);
            }
        }
    }

    public void Hear(ByteString lane, LoggedAttempt attempt, MonotonicTime now)
    {
        if (Has(lane, attempt))
        {
            _byLane[lane] = (attempt, now);
        }
    }

    /// <summary>Returns false if the attempt is not among these.</summary>
    public bool Remove(ByteString lane, LoggedAttempt attempt) => Has(lane, attempt) && _byLane.Remove(lane);

    /// <summary>Returns the attempts to give up, and forgets those that have left the shard.</summary>
    public IReadOnlyList<(ByteString Lane, LaneRow Row, string Reason)> FindLost(ShardView view)
    {
        if (view.Now < NextCheck)
        {
            return [];
        }

        _nextCheck = view.Now + CheckPeriod;
        List<(ByteString, LaneRow, string)> lost = [];
        foreach ((ByteString lane, (LoggedAttempt attempt, MonotonicTime heardAt)) in _byLane)
        {
            if (view.Now.Since(heardAt) < 2 * CheckPeriod)
            {
                continue;
            }

            if (view.Tables.Lanes.Find(lane.Span) is not { } row || !attempt.Equals(row.Head.Running))
            {
                _byLane.Remove(lane);
            }
            else if (WhyLost(view, attempt, heardAt) is { } cause)
            {
                lost.Add((lane, row, $"Attempt {attempt.Number} may have been carried out. It is lost, because node {attempt.Node} {cause}."));
            }
        }

        return lost;
    }

    private static string? WhyLost(ShardView view, LoggedAttempt attempt, MonotonicTime heardAt) => view.PresenceOf(attempt, heardAt) switch
    {
        Presence.Gone => "has started again, or was restored from a backup",
        Presence.Unknown when view.Now.Since(heardAt).TotalMilliseconds >= attempt.MaxSilenceMs =>
            $"was silent for {attempt.MaxSilenceMs / 1000} s (effects.max-silence)",
        _ => null,
    };

    private bool Has(ByteString lane, LoggedAttempt attempt) => attempt.Equals(_byLane.GetValueOrDefault(lane).Attempt);
}
