using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Levels;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Certificates;
using PendingRead = ActorPhysics.Actors.Replicas.RequestIntake.PendingRead;

namespace ActorPhysics.Nodes.Replicas.Reads;

/// <summary>
/// Answers the reads that the protocol has cleared. Those that exceed the <see cref="ReadBudget"/> wait for a later turn: any state at or after a
/// read's frontier may answer it.
/// </summary>
internal sealed class ReadServer(ReplicaEngine engine, RequestIntake intake, ReplicaPorts ports)
{
    /// <summary>Marks the requests of code beside the replica. A router counts from 1, and the replica uses the two highest numbers.</summary>
    public const ulong LocalSource = ulong.MaxValue - 2;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly PooledBuffer _answer = new(maxBytes: Array.MaxLength);
    private readonly Queue<Waiting> _scans = new();
    private readonly Queue<Waiting> _keyReads = new();

    private ReplicatedState State => engine.State;

    public void Serve(ServeReads serve)
    {
        Invariant.Require(State.Applied.Index >= serve.Frontier, "ReadFrontier", (serve, State),
            static x => $"a read of frontier {x.serve.Frontier} meets a state at {x.State.Applied}");
        ReadOnlyMemory<byte> proof = serve.Certificate is { } certificate ? ProofCodec.Encode(certificate) : default;
        foreach (RequestToken token in serve.Requests)
        {
            if (!intake.TryTakeRead(token, out PendingRead read))
            {
                throw new InvariantViolationException("ClosedEffects", "a command's request was served as a read");
            }

            if (MustWait(read))
            {
                Queue<Waiting> queue = read.Scope is null ? _keyReads : _scans;
                queue.Enqueue(new Waiting(read with { Query = read.Query.ToArray() }, serve, proof, ports.Clock.Now + MaxWait));
            }
            else
            {
                Answer(read, serve, proof);
            }
        }

        _answer.Dispose();
    }

    /// <summary>Goes on with the waiting reads, once there is time for them again.</summary>
    public void Resume()
    {
        if (ports.ReadBudget?.TryRenew() == true)
        {
            engine.BlockedReads.Retry(State);
            Resume(_keyReads);
            Resume(_scans);
            _answer.Dispose();
        }
    }

    public void RefuseAll()
    {
        while (_keyReads.TryDequeue(out Waiting? waiting) || _scans.TryDequeue(out waiting))
        {
            Refuse(waiting.Read, Refusal.Unavailable, "the replica no longer serves reads");
        }
    }

    private static bool WantsOnlyCertificate(in PendingRead read) => read is { Level: LevelRequests.CertificateOnly, Query.IsEmpty: true };

    /// <summary>A follower may hear of a lock's end only with the next heartbeat. The node's own reads wait at the leader instead.</summary>
    private bool PrefersLeader(in PendingRead read) => read.Request.Source == LocalSource && engine.Role != LineRole.Leader;

    private bool MustWait(in PendingRead read) => ports.ReadBudget?.IsSpent(read.Scope) == true && !WantsOnlyCertificate(read);

    private void Resume(Queue<Waiting> queue)
    {
        MonotonicTime now = ports.Clock.Now;
        while (queue.TryPeek(out Waiting? overdue) && overdue.Deadline <= now)
        {
            Refuse(queue.Dequeue().Read, Refusal.Overloaded, "too many costly reads wait at this replica");
        }

        while (queue.TryPeek(out Waiting? next) && !MustWait(next.Read))
        {
            ports.ReadBudget?.NoteWait(MaxWait - (next.Deadline - now));
            Answer(queue.Dequeue().Read, next.Serve, next.Proof);
        }
    }

    private void Answer(in PendingRead read, ServeReads serve, ReadOnlyMemory<byte> proof)
    {
        if (ObstacleTo(serve) is { } obstacle)
        {
            Refuse(read, Refusal.Unavailable, obstacle);
            return;
        }

        Coordinate frontier = serve.Certificate?.Coordinate ?? State.Applied;
        ulong lag = serve.Level == LineReadLevel.Follower ? engine.Boundaries.Committed.DistanceFrom(serve.Frontier) : 0;
        if (WantsOnlyCertificate(read))
        {
            ports.Replies.Served(read.Request, QueryOutcome.Answered, [], read.Level, frontier, lag, proof);
            return;
        }

        _answer.Clear();
        MonotonicTime began = ports.Clock.Now;
        QueryOutcome outcome = read.Moment is { } moment
            ? State.QueryAt(moment, read.Query.Span, read.Scope, _answer)
            : State.Query(read.Query.Span, read.Scope, _answer, isLinearizable: serve.Level != LineReadLevel.Follower);
        MonotonicTime ended = ports.Clock.Now;
        ports.ReadBudget?.Charge(read.Scope, ended.Since(began));
        if (!serve.AnswerBefore.IsNever && ended >= serve.AnswerBefore)
        {
            Refuse(read, Refusal.NoLease, detail: null);
            return;
        }

        // A leadership transfer ends a lease before its time, and the read may have waited for the log to be applied.
        if (!serve.AnswerBefore.IsNever && (engine.Role != LineRole.Leader || engine.Epoch != frontier.LeaderEpoch))
        {
            Refuse(read, Refusal.NoLease, detail: null);
            return;
        }

        // No lock ends while a backup pauses the log, and the backup itself waits for a read.
        if (outcome == QueryOutcome.KeyLocked && engine.Pauses == 0 && !PrefersLeader(read)
            && engine.BlockedReads.TryAdd(read, frontier, proof, serve.AnswerBefore, State.Queries.PassesLaterLocks(read.Query.Span)))
        {
            engine.Locks.DrainFor(read.Query.Span);
            return;
        }

        ports.Replies.Served(read.Request, outcome, _answer.WrittenSpan, read.Level, frontier, lag, proof);
    }

    private string? ObstacleTo(ServeReads serve)
    {
        if (State.IsLogOnly)
        {
            return "a witness keeps no state";
        }

        if (engine.Halt is not null)
        {
            return "the replica is halted";
        }

        // The state may have been rebuilt from a snapshot while the read waited.
        bool isBehind = State.Applied.Index < serve.Frontier;
        return isBehind || (serve.Level == LineReadLevel.Follower && engine.Results is { IsReplaying: true })
            ? "the replica is replaying its log" : null;
    }

    private void Refuse(in PendingRead read, Refusal refusal, string? detail)
    {
        LeaderHint leader = engine.Leader.IsNone ? default : new LeaderHint(engine.NodeOf(engine.Leader), engine.Epoch);
        ports.Replies.Refused(read.Request, refusal, leader, detail);
    }

    private sealed record Waiting(PendingRead Read, ServeReads Serve, ReadOnlyMemory<byte> Proof, MonotonicTime Deadline);
}
