using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// The moment at which one transaction reads. If a group cannot serve it, the snapshot moves to a later moment at which all earlier reads have the same answers.
/// </summary>
internal sealed class TransactionSnapshot(ITransactionCarrier carrier, PartRequests requests, SnapshotWarmup warmup)
{
    private readonly List<(PartAnchor Anchor, byte[] Query, byte[] Digest)> _reads = [];
    private readonly Dictionary<GroupId, TransactionAnswer> _tracking = [];

    /// <summary><c>default</c> until the first read.</summary>
    public LogTime Moment { get; private set; }

    /// <exception cref="SnapshotLostException">The moment cannot be read, and an earlier answer has changed since.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        if (anchor.Space.Length > 0)
        {
            await warmup.RunAsync(anchor.Space, cancellation).ConfigureAwait(false);
        }

        var deadline = new TimeLimit(carrier.Clock, carrier.RequestTimeout);
        TransactionAnswer group = await TrackAsync(anchor, deadline, cancellation).ConfigureAwait(false);
        if (_reads.Count == 0)
        {
            Moment = ReadMoments.AtOrAfter(group.LogTime);
            await WaitPastAsync(Moment, group.LogTime, deadline, cancellation).ConfigureAwait(false);
        }

        while (true)
        {
            try
            {
                ReadOnlyMemory<byte> answer = await ReadAtAsync(Moment, anchor, query, deadline, cancellation).ConfigureAwait(false);
                _reads.Add((anchor, query.ToArray(), AnswerDigest.Of(answer.Span)));
                return answer;
            }
            catch (SnapshotLostException lost)
            {
                await MoveAsync(lost, deadline, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns once every group that is written has tracked writes since the moment, and has passed it.</summary>
    /// <exception cref="SnapshotLostException">As for <see cref="ReadAsync"/>.</exception>
    public async Task PrepareWritesAsync(IReadOnlyList<TransactionStep> steps, TimeLimit deadline, CancellationToken cancellation)
    {
        PartAnchor[] written = [.. steps.Where(step => step.Command is not null).Select(step => new PartAnchor(step.Space, step.Group, new SpaceKey([.. step.Key.Span])))];

        // Each group is asked again, for its present time.
        _tracking.Clear();
        foreach (PartAnchor anchor in written)
        {
            TransactionAnswer group = await TrackAsync(anchor, deadline, cancellation).ConfigureAwait(false);
            if (group.Time > Moment)
            {
                await MoveAsync(new SnapshotLostException(Moment, new MomentRefusal(group.Time, group.LogTime, null)), deadline, cancellation).ConfigureAwait(false);
            }
        }

        LogTime slowest = _tracking.Values.Select(group => group.LogTime).DefaultIfEmpty(LogTime.Never).Min();
        await WaitPastAsync(Moment, slowest, deadline, cancellation).ConfigureAwait(false);
    }

    private async Task<TransactionAnswer> TrackAsync(PartAnchor anchor, TimeLimit deadline, CancellationToken cancellation)
    {
        GroupId group = anchor.Space.Length == 0
            ? anchor.Group
            : (await carrier.MapOfAsync(anchor.Space, isFresh: false, deadline.Remaining, cancellation).ConfigureAwait(false)).Find(anchor.Key.Bytes).Group;
        if (!_tracking.TryGetValue(group, out TransactionAnswer? answer))
        {
            try
            {
                answer = (await requests.AskAsync(CommandKind.TrackWrites, anchor, anchor.Key.Bytes.ToArray(), deadline.Remaining, cancellation).ConfigureAwait(false)).Answer;
            }
            catch (OutcomeUnknownException)
            {
                // Tracking changes no data, so the caller has nothing to be unsure about.
                cancellation.ThrowIfCancellationRequested();
                throw new RequestTimedOutException($"group {group} did not answer");
            }

            _tracking.Add(group, answer);
        }

        return answer;
    }

    private async Task MoveAsync(SnapshotLostException lost, TimeLimit deadline, CancellationToken cancellation)
    {
        MomentRefusal refusal = lost.Refusal;
        int confirmed = 0;
        while (confirmed < _reads.Count)
        {
            (PartAnchor anchor, byte[] query, byte[] digest) = _reads[confirmed];
            ReadOnlyMemory<byte> answer;
            try
            {
                answer = await ReadAtAsync(NextMomentAfter(refusal), anchor, query, deadline, cancellation).ConfigureAwait(false);
            }
            catch (SnapshotLostException again)
            {
                (refusal, confirmed) = (again.Refusal, 0);
                continue;
            }

            confirmed += AnswerDigest.Matches(digest, answer.Span) ? 1 : throw lost;
        }

        Moment = NextMomentAfter(refusal);
    }

    /// <summary>Just after a rewind, a group's first readable moment lies ahead of its time.</summary>
    private static LogTime NextMomentAfter(MomentRefusal refusal) => ReadMoments.AtOrAfter(LogTime.Max(refusal.Now, refusal.Since));

    /// <summary>Waits for the group's time, and for undecided transactions.</summary>
    /// <exception cref="SnapshotLostException">The group no longer has that moment.</exception>
    private async Task<ReadOnlyMemory<byte>> ReadAtAsync(LogTime moment, PartAnchor anchor, ReadOnlyMemory<byte> query, TimeLimit deadline, CancellationToken cancellation)
    {
        for (int round = 0; !deadline.IsPast; round++)
        {
            try
            {
                return (await carrier.ReadAtAsync(moment, anchor, query, deadline.Remaining, cancellation).ConfigureAwait(false)).Result;
            }
            catch (SnapshotLostException lost) when (lost.Refusal.Since <= moment)
            {
                requests.Conclusions.Hurry();
                await requests.PauseForLockAsync(round, cancellation).ConfigureAwait(false);
            }
        }

        throw new RequestTimedOutException($"{anchor} could not be read at {moment}: its group's clock is behind, or a transaction on the key is undecided");
    }

    private Task WaitPastAsync(LogTime moment, LogTime now, TimeLimit deadline, CancellationToken cancellation) => now > moment
        ? Task.CompletedTask
        : Task.Delay(TimeSpan.FromMilliseconds(Math.Min(moment.MillisecondsSince(now) + 2, TimeLimit.Finite(deadline.Remaining).TotalMilliseconds)), carrier.Clock, cancellation);
}
