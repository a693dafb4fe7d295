using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Wire.Buffers;

namespace ActorPhysics.Nodes.Replicas.Locks;

/// <summary>
/// Strong and lease reads that met a write lock. A contended key is free only between two entries, which a client's retry would never hit. The read's
/// certificate stays good: any state at or after its frontier may answer it.
/// </summary>
internal sealed class BlockedReads(ReplicaPorts ports, LineReplica replica)
{
    private const int MaxReads = 1024;
    private const int MaxQueryBytes = 16 * 1024;

    // A retry would begin to wait anew, for the transactions that were prepared meanwhile.
    private static readonly TimeSpan MaxWaitOfScan = TimeSpan.FromSeconds(5);

    private readonly Queue<Blocked> _reads = new();
    private MonotonicTime _earliestDeadline = MonotonicTime.Never;

    private sealed record Blocked(RequestIntake.PendingRead Read, Coordinate Frontier, ReadOnlyMemory<byte> Proof, MonotonicTime Deadline, MonotonicTime LeaseEnd, LeaderEpoch Epoch);

    public bool IsEmpty => _reads.Count == 0;

    public bool HasExpired => !IsEmpty && _earliestDeadline <= ports.Clock.Now;

    /// <param name="passesLaterLocks">Whether it waits only for the transactions that are prepared by now.</param>
    public bool TryAdd(
        in RequestIntake.PendingRead read, Coordinate frontier, ReadOnlyMemory<byte> proof, MonotonicTime leaseEnd, bool passesLaterLocks)
    {
        if (_reads.Count >= MaxReads || read.Query.Length > MaxQueryBytes)
        {
            return false;
        }

        MonotonicTime deadline = ports.Clock.Now + (passesLaterLocks ? MaxWaitOfScan : LockQueue.MaxWait);
        Enqueue(new Blocked(read with { Query = read.Query.ToArray() }, frontier, proof, deadline, leaseEnd, replica.Epoch));
        return true;
    }

    /// <summary>Answers the reads whose keys are free or whose time is up.</summary>
    public void Retry(ReplicatedState state)
    {
        if (IsEmpty || state.IsLogOnly)
        {
            RefuseAll();
            return;
        }

        MonotonicTime now = ports.Clock.Now;
        using var answer = new PooledBuffer(maxBytes: Array.MaxLength);
        _earliestDeadline = MonotonicTime.Never;
        for (int left = _reads.Count; left > 0; left--)
        {
            Blocked blocked = _reads.Dequeue();
            answer.Clear();
            bool hasOutwaited = state.Queries.HasOutwaitedLocks(blocked.Read.Query.Span, blocked.Frontier.Index);

            // Such a scan meets no lock again, so it loses nothing by waiting. Any other read must take its chance now.
            if (hasOutwaited && ports.ReadBudget?.IsSpent(blocked.Read.Scope) == true)
            {
                Enqueue(blocked);
                continue;
            }

            MonotonicTime began = ports.Clock.Now;
            QueryOutcome outcome = state.Query(blocked.Read.Query.Span, blocked.Read.Scope, answer, isLinearizable: !hasOutwaited);
            if (outcome != QueryOutcome.KeyLocked)
            {
                ports.ReadBudget?.Charge(blocked.Read.Scope, ports.Clock.Now.Since(began));
            }

            if (!blocked.LeaseEnd.IsNever && !HoldsLeaseFor(blocked))
            {
                ports.Replies.Refused(blocked.Read.Request, Refusal.NoLease, default, "the lease ended while the read waited for a lock");
            }
            else if (outcome == QueryOutcome.KeyLocked && now < blocked.Deadline)
            {
                Enqueue(blocked);
            }
            else
            {
                ports.Replies.Served(blocked.Read.Request, outcome, answer.WrittenSpan, blocked.Read.Level, blocked.Frontier, knownLagEntries: 0, blocked.Proof);
            }
        }
    }

    public void RefuseAll()
    {
        while (_reads.TryDequeue(out Blocked? blocked))
        {
            ports.Replies.Refused(blocked.Read.Request, Refusal.Unavailable, default, "the replica no longer serves reads");
        }
    }

    private void Enqueue(Blocked read)
    {
        _earliestDeadline = IsEmpty ? read.Deadline : MonotonicTime.Min(_earliestDeadline, read.Deadline);
        _reads.Enqueue(read);
    }

    // A leadership transfer ends a lease before its time.
    private bool HoldsLeaseFor(Blocked read) =>
        ports.Clock.Now < read.LeaseEnd && replica is { RoleKind: LineRole.Leader, IsHandingOver: false } && replica.Epoch == read.Epoch;
}
