using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// The requests that a leader holds until a query's answer changes. The stepper never sees them, so an idle group stays quiescent. See docs/design/streams.md.
/// </summary>
internal sealed class ChangeWaiters(ReplicaActor replica, IEventLoop loop)
{
    private const int MaxBytes = 4 * 1024 * 1024;
    private const int OverheadBytes = 256;

    // Under load, waiters cost at most 250 sweeps and 10,000 queries a second.
    private static readonly TimeSpan MinSweepInterval = TimeSpan.FromMilliseconds(4);
    private static readonly TimeSpan IntervalPerQuery = TimeSpan.FromMicroseconds(100);

    // Invariant: oldest first.
    private readonly Queue<Waiter> _waiters = new();
    private readonly WakeTimer _sweepTimer = new(replica, loop);
    private readonly WakeTimer _expiryTimer = new(replica, loop);
    private MonotonicTime _nextSweep;
    private int _bytes;

    // The index at which every waiter's answer was found unchanged; null if there is none.
    private LogIndex? _unchangedAt;

    private ReplicatedState State => replica.Engine.State;

    public bool TryAdd(RequestToken request, AwaitChangeOperation operation)
    {
        var waiter = new Waiter(request, operation, loop.Now);
        if (replica.IsStopped || _bytes + waiter.Bytes > MaxBytes)
        {
            return false;
        }

        _waiters.Enqueue(waiter);
        _bytes += waiter.Bytes;
        _unchangedAt = null;
        replica.Wake();
        return true;
    }

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (_waiters.Count == 0 || replica.Role != LineRole.Leader || !replica.KeepsState)
        {
            ReleaseAll();
            return;
        }

        MonotonicTime now = loop.Now;
        if (_unchangedAt != State.Applied.Index && now >= _nextSweep)
        {
            Sweep(now);
        }

        Waiter? oldest;
        while (_waiters.TryPeek(out oldest) && oldest.Deadline <= now)
        {
            Respond(_waiters.Dequeue(), AwaitChangeOperation.Unchanged);
        }

        if (oldest is not null)
        {
            _expiryTimer.Start(oldest.Deadline.Since(now));
            if (_unchangedAt != State.Applied.Index)
            {
                _sweepTimer.Start(_nextSweep.Since(now));
            }
        }
    }

    /// <summary>Tells every client to read again, which leads it to the next leader.</summary>
    public void ReleaseAll()
    {
        while (_waiters.TryDequeue(out Waiter? waiter))
        {
            Respond(waiter, []);
        }
    }

    private void Sweep(MonotonicTime now)
    {
        using var answer = new PooledBuffer(maxBytes: Array.MaxLength);
        LogIndex applied = State.Applied.Index;
        int queries = 0;
        _unchangedAt = applied;
        for (int left = _waiters.Count; left > 0; left--)
        {
            // It stays queued during the query, so that it is released if a failing disk stops the replica.
            Waiter waiter = _waiters.Peek();
            if (!waiter.HasChanged && waiter.CheckedAt != applied)
            {
                queries++;
                (waiter.HasChanged, waiter.CheckedAt) = (HasChanged(waiter.Operation, answer), applied);
            }

            _waiters.Dequeue();
            if (waiter.HasChanged && now >= waiter.NotBefore)
            {
                Respond(waiter, []);
            }
            else
            {
                _waiters.Enqueue(waiter);
                _unchangedAt = waiter.HasChanged ? null : _unchangedAt;
            }
        }

        _nextSweep = now + MinSweepInterval + (IntervalPerQuery * queries);
    }

    /// <summary>A refusal counts as a change. That is how a split or a merge ends a wait.</summary>
    private bool HasChanged(AwaitChangeOperation operation, PooledBuffer answer)
    {
        answer.Clear();
        return State.Query(operation.Query, operation.Scope, answer) != QueryOutcome.Answered || !AnswerDigest.Matches(operation.Digest, answer.WrittenSpan);
    }

    // No quorum has confirmed the leader, so the response promises no more than a follower's.
    private void Respond(Waiter waiter, ReadOnlySpan<byte> result)
    {
        _bytes -= waiter.Bytes;
        replica.Engine.Ports.Replies.Served(waiter.Request, QueryOutcome.Answered, result, ConsistencyLevel.FollowerRead, frontier: default, knownLagEntries: 0, proof: default);
    }

    private sealed record Waiter(RequestToken Request, AwaitChangeOperation Operation, MonotonicTime Arrived)
    {
        public int Bytes { get; } = OverheadBytes + Operation.Query.Length + BytesOf(Operation.Scope?.From) + BytesOf(Operation.Scope?.To);
        public MonotonicTime NotBefore => Arrived + TimeSpan.FromMilliseconds(Operation.MinWaitMs);
        public MonotonicTime Deadline => Arrived + AwaitChangeOperation.MaxWait;
        public LogIndex? CheckedAt { get; set; }
        public bool HasChanged { get; set; }

        private static int BytesOf(KeyPoint? end) => end is { Kind: ShardingKind.Ordered } point ? point.Key.Bytes.Length : 0;
    }
}
