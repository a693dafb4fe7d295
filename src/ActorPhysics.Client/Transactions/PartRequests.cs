using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>Carries commands about transactions to the groups of their parts, wherever those are by now, and settles transactions. Called from many threads.</summary>
internal sealed class PartRequests(ITransactionCarrier carrier, ClientRuntime runtime)
{
    /// <summary>A younger transaction waits for an older one, unless nobody seems to look after it any more.</summary>
    private static readonly TimeSpan PatienceWithOlder = TimeSpan.FromSeconds(1);

    private readonly Backoff _pauses = new(TimeSpan.Zero, TimeSpan.Zero, runtime.NextJitter);
    private readonly Lock _gate = new();
    private readonly Dictionary<TransactionId, Task> _settling = [];

    /// <summary>By how many milliseconds the groups' logs are ahead of this client's clock, where that is too much for a transaction's start.</summary>
    private long _aheadMs;

    public TimeProvider Clock => carrier.Clock;

    public Conclusions Conclusions { get; } = new(carrier, runtime);

    public ClientRuntime Runtime => runtime;

    /// <summary>When a transaction begins that begins now, as its groups see it.</summary>
    public LogTime Now => new((ulong)Math.Max(0, Clock.GetUtcNow().ToUnixTimeMilliseconds() + Interlocked.Read(ref _aheadMs)));

    /// <summary>A group has refused a start of this client's clock. The next transaction goes by the group's: each refusal is remembered there until its start is long past.</summary>
    public void LearnTime(LogTime group) => Interlocked.Exchange(ref _aheadMs, (long)group.UnixMilliseconds - Clock.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Waits before a key is asked for again that another transaction held.</summary>
    /// <param name="round">How often it was asked for in vain before.</param>
    public Task PauseForLockAsync(int round, CancellationToken cancellation) => runtime.DelayAsync(_pauses.PauseOfLock(round), Clock, cancellation);

    /// <summary>How long it may take to learn what became of a transaction whose time is over.</summary>
    public TimeSpan Grace => 2 * TimeLimit.Finite(carrier.AttemptTimeout);

    /// <exception cref="RequestException">Nobody answered in time, or nobody can.</exception>
    public async Task<PartReply> AskAsync(CommandKind kind, PartAnchor anchor, byte[] payload, TimeSpan timeout, CancellationToken cancellation)
    {
        Reply<ReadOnlyMemory<byte>> reply = await carrier.OrderAsync(anchor, kind, payload, timeout, cancellation).ConfigureAwait(false);
        return TransactionAnswer.TryDecode(reply.Result.Span, out TransactionAnswer? answer)
            ? new PartReply(answer, reply.Coordinate, reply.EncodedProof)
            {
                IsOnlySending = carrier is ClientTransactionCarrier && !reply.HasOpenAttempts,
            }
            : throw new ReplyUnreadableException("expected a transaction response.", reply.Coordinate);
    }

    /// <summary>
    /// Has a part executed or prepared, and waits while others hold its keys: an older transaction lets younger ones give way, a younger one waits (wound-wait).
    /// </summary>
    public async Task<PartReply> BeginAsync(CommandKind kind, PartAnchor anchor, PartOrder order, TimeLimit deadline, CancellationToken cancellation)
    {
        byte[] payload = TransactionCodec.Encode(order);
        (TransactionId Id, long Since) holder = default;
        int round = 0;
        while (true)
        {
            Conclusions.Accompany(anchor);
            PartReply reply = await AskAsync(kind, anchor, payload, deadline.Remaining, cancellation).ConfigureAwait(false);
            TransactionAnswer answer = reply.Answer;
            bool isBlocked = answer.Obstacle is TransactionObstacle.Locked or TransactionObstacle.Handoff;
            if (isBlocked || answer.IsContended)
            {
                Conclusions.Hurry();
            }

            if (!isBlocked)
            {
                return reply;
            }

            payload = answer.IsNearBound ? TransactionCodec.Encode(order with { WithoutResult = default }) : payload;
            bool isNewHolder = answer.Holder != holder.Id;
            holder = isNewHolder ? (answer.Holder, Clock.GetTimestamp()) : holder;
            if (answer.Obstacle == TransactionObstacle.Locked && (order.Id.Transaction.IsOlderThan(answer.Holder) || Clock.GetElapsedTime(holder.Since) > PatienceWithOlder))
            {
                // Not awaited: the retry must be in the leader's queue when the key becomes free.
                _ = SettleAsync(new TransactionHandle(answer.Holder, answer.HolderParts));
            }

            if (deadline.IsPast)
            {
                throw new TimeoutException();
            }

            round = isNewHolder ? 0 : round + 1;
            if (round > 0)
            {
                await PauseForLockAsync(round - 1, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Brings somebody's transaction to its end. One at a time does it, however many wait for it.</summary>
    public Task SettleAsync(TransactionHandle handle)
    {
        lock (_gate)
        {
            if (!_settling.TryGetValue(handle.Id, out Task? under))
            {
                // Nothing that goes to the groups may run inside the gate.
                under = EndLaterAsync(new SettlementRun(this, handle));
                _settling.Add(handle.Id, under);
                _ = ForgetAsync(handle.Id, under);
            }

            return under;
        }
    }

    /// <summary>Does what is left of a transaction behind its client's back: its outcome is known already. Nodes do it otherwise, some time later.</summary>
    public void FinishLater(SettlementRun run)
    {
        run.IsPatient = true;

        // What its home is to be told stands in line when this returns, and leaves with what the caller does next.
        Task ending = EndAsync(run);
        lock (_gate)
        {
            _settling[run.Handle.Id] = ending;
        }

        _ = ForgetAsync(run.Handle.Id, ending);
    }

    /// <summary>Waits a moment for what is left to be done, so that a client that ends leaves no locks behind.</summary>
    public async Task CloseAsync(TimeSpan patience)
    {
        Task[] open;
        lock (_gate)
        {
            open = [.. _settling.Values];
        }

        Conclusions.Hurry();
        await Task.WhenAny(Task.WhenAll(open), Task.Delay(TimeLimit.ForTimer(patience), Clock)).ConfigureAwait(false);
    }

    private Task EndAsync(SettlementRun run) => run.RunAsync(static settlement => settlement.IsOver, new TimeLimit(Clock, carrier.RequestTimeout));

    private async Task EndLaterAsync(SettlementRun run)
    {
        await runtime.Yield();
        await EndAsync(run).ConfigureAwait(false);
    }

    private async Task ForgetAsync(TransactionId id, Task ending)
    {
        try
        {
            await ending.ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _settling.Remove(id);
            }
        }
    }
}

/// <summary>What a group answered about a part, and the proof that it did.</summary>
/// <param name="Answer">The answer.</param>
/// <param name="At">The entry whose result it is.</param>
/// <param name="EncodedProof">Proves that the entry is committed; empty when none came along.</param>
internal sealed record PartReply(TransactionAnswer Answer, Coordinate At, ReadOnlyMemory<byte> EncodedProof)
{
    /// <summary>Whether it is known that no other copy of the command has reached a log, or still may.</summary>
    public bool IsOnlySending { get; init; }
}
