using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>
/// Positions never go back, so after the log's time was set back they are ahead of it, and no longer tell an event's age. See docs/design/streams.md.
/// </summary>
internal sealed class StreamRewind(StateStore store)
{
    // Covers the positions that were given out between a backup and the rewind. It decides replicated state, so it cannot change.
    private const ulong LeastLeapMs = 60 * 60_000;

    /// <summary>Null if the time was never set back.</summary>
    private RewindRecord? _stored =
        store.TryGet(StreamKeys.Rewind, out ReadOnlyMemory<byte> value) ? RewindRecord.Parser.ParseFrom(value.Span) : null;

    /// <summary>The next head whose retention must be scheduled anew; empty if there is none.</summary>
    public ByteString ReviewFrom => _stored?.ReviewFrom ?? ByteString.Empty;

    /// <summary>When the shard must log its time, to learn whether that walks or jumps back up.</summary>
    public LogTime NextDue => _stored is { ReachedAt: 0 } ? new LogTime(_stored.FormerTime) : LogTime.Never;

    public void Note(LogTime now, ulong clock) => Save(new RewindRecord
    {
        At = now.UnixMilliseconds,
        ReviewFrom = ByteString.CopyFrom(StreamKeys.Heads),
        FormerTime = clock >> StreamRequests.ClockCounterBits,
    });

    public void Observe(LogTime now)
    {
        if (now >= NextDue)
        {
            Save(new RewindRecord(_stored) { ReachedAt = now.UnixMilliseconds });
        }
    }

    public void ContinueReviewAt(ReadOnlySpan<byte> head) => Save(new RewindRecord(_stored) { ReviewFrom = ByteString.CopyFrom(head) });

    /// <summary>Keys have arrived from the other shard.</summary>
    public void Join(StreamRewind other)
    {
        if (other._stored is { } arriving)
        {
            RewindRecord own = _stored ?? arriving;
            _stored = new RewindRecord
            {
                At = Math.Max(own.At, arriving.At),
                ReviewFrom = arriving.ReviewFrom.IsEmpty ? own.ReviewFrom : ByteString.CopyFrom(StreamKeys.Heads),
                FormerTime = Math.Max(own.FormerTime, arriving.FormerTime),
                ReachedAt = Math.Min(own.ReachedAt, arriving.ReachedAt) == 0 ? 0 : Math.Max(own.ReachedAt, arriving.ReachedAt),
            };
        }

        Save();
    }

    public void Save() => Save(_stored);

    public bool IsAhead(ulong clock, LogTime now) =>
        _stored is not null && clock >> StreamRequests.ClockCounterBits > now.UnixMilliseconds + ClockSkew.MaxMs;

    /// <summary>From when an event's age counts. Once the time has reached its position again, the rewind may have been a mistake.</summary>
    public ulong BirthOf(EventRecord record, LogTime now)
    {
        if (IsAhead(record.Clock, now))
        {
            return record.AppendedAt != 0 && record.AppendedAt <= now.UnixMilliseconds + ClockSkew.MaxMs ? record.AppendedAt : _stored!.At;
        }

        ulong position = record.Clock >> StreamRequests.ClockCounterBits;
        return record.AppendedAt == 0 ? position : Math.Max(position, _stored is { ReachedAt: > 0 } ? _stored.ReachedAt : now.UnixMilliseconds);
    }

    /// <summary>What a clock that is ahead adds after a restore, to pass the lost positions. A later restore adds more.</summary>
    public ulong LeapAt(LogTime now) => (LeastLeapMs + now.MillisecondsSince(new LogTime(_stored!.At))) << StreamRequests.ClockCounterBits;

    private void Save(RewindRecord? record)
    {
        _stored = record;
        if (record is not null)
        {
            store.PutOwned(StreamKeys.Rewind, record.ToByteArray());
        }
    }
}
