using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>A replica's causal, bounded and quorum reads. Each waits briefly until the applied state satisfies its level, and is refused otherwise.</summary>
internal sealed class LocalReads
{
    private const int MaxReads = 4096;
    private const int MaxQueryBytes = 4 * 1024 * 1024;
    private const uint MaxWaitMs = 500;
    private const uint MaxQuorumWaitMs = 3000;

    // A stale replica leaves the client most of its timeout for the others.
    private const uint PartsOfTimeout = 4;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(25);

    private readonly ReplicaActor _replica;
    private readonly LevelHost _host;
    private readonly Queue<Read> _waiting = new();
    private (CommitCertificate? Certificate, LeaderEpoch LastEpoch, ReadOnlyMemory<byte> Encoded) _commit;
    private QuorumPoll? _poll;
    private int _queryBytes;
    private bool _hasLocked;
    private bool _isTicking;

    public LocalReads(ReplicaActor replica, LevelHost host)
    {
        (_replica, _host) = (replica, host);
        Proof = new FreshnessProof(replica, host, Advance);
    }

    public FreshnessProof Proof { get; }

    private ReplicaEngine Engine => _replica.Engine;

    /// <summary>Only the primary knows which replicas a commit needs, so it confirms a quorum read in place of a poll.</summary>
    private bool IsAssigned => _replica.Configurations.Newest.Quorums.IsAssigned;

    private ulong KnownLag => LogIndex.Max(Engine.Boundaries.Committed, Engine.Stepper.LatestCommit?.Frontier.Index ?? default).DistanceFrom(Engine.State.Applied.Index);

    /// <summary>Why a replica's state must not be used, or null.</summary>
    public static string? Unfitness(ReplicaActor replica) =>
        replica.Role is LineRole.Retired or LineRole.Starting || replica.Engine.Stepper.IsDamaged ? replica.HaltReason ?? "the replica is not in service"
        : replica.KeepsState ? null
        : "a witness keeps no state";

    public void Add(RequestToken request, in ReadOperation operation, CausalToken? token, uint timeoutMs)
    {
        KeyRange scope = default;
        if (!operation.Scope.IsEmpty && !KeyScopeCodec.TryDecode(operation.Scope, out scope))
        {
            _host.Refuse(request, ResponseOutcome.BadRequest, "the range that the read names is malformed");
            return;
        }

        MonotonicTime now = Engine.Ports.Clock.Now;
        timeoutMs = timeoutMs == 0 ? uint.MaxValue : timeoutMs;
        uint waitMs = operation.Level == ConsistencyLevel.QuorumRead ? Math.Min(timeoutMs, MaxQuorumWaitMs) : Math.Min(timeoutMs / PartsOfTimeout, MaxWaitMs);
        var read = new Read(request, operation.Query.ToArray(), operation.Scope.IsEmpty ? null : scope, operation.Level, token, now, now + TimeSpan.FromMilliseconds(waitMs))
        {
            MaxAge = operation.MaxLagMs == 0 ? null : TimeSpan.FromMilliseconds(operation.MaxLagMs),
            MaxLag = operation.MaxLagEntries == 0 ? ulong.MaxValue : operation.MaxLagEntries,
            MinIndex = token is null ? default : TokenRules.IndexIn(token, _replica.Group),
            EarlierProofs = Proof.Requested,
        };
        if (TryEnd(read, now))
        {
            // Renewed at half its life, the proof does not run out under a steady reader.
            if (read.Level == ConsistencyLevel.BoundedStaleness && Proof.AgeAt(now) > read.WantedAge / 2)
            {
                Proof.Renew();
            }
        }
        else if (_waiting.Count >= MaxReads || _queryBytes >= MaxQueryBytes)
        {
            _host.Refuse(request, ResponseOutcome.Overloaded, "too many reads wait at this replica");
        }
        else
        {
            _waiting.Enqueue(read);
            _queryBytes += read.Query.Length;
            Pursue([read]);
        }
    }

    /// <summary>Called after each entry, since a contended key is free only between two of them.</summary>
    public void RetryLocked()
    {
        if (_hasLocked)
        {
            Retry();
        }
    }

    /// <summary>Answers the reads that can be served or whose time is up.</summary>
    public void Retry()
    {
        _hasLocked = false;
        for (int left = _waiting.Count; left > 0; left--)
        {
            Read read = _waiting.Dequeue();
            if (TryEnd(read, _host.Loop.Now))
            {
                _queryBytes -= read.Query.Length;
            }
            else
            {
                _waiting.Enqueue(read);
            }
        }
    }

    private void Advance()
    {
        Retry();
        Pursue(_waiting);
    }

    /// <summary>Asks for the evidence that reads lack. A read never joins a poll that began before it arrived.</summary>
    private void Pursue(IEnumerable<Read> reads)
    {
        QuorumPoll? next = null;
        bool mayPoll = !IsAssigned && _poll is not { HasEnded: false };
        foreach (Read read in reads)
        {
            if (read.Level == ConsistencyLevel.QuorumRead && mayPoll && read.Poll is not { IsOutdated: false })
            {
                read.Poll = _poll = next ??= new QuorumPoll(_replica, _host, Advance);
            }
            else if (LacksProof(read))
            {
                Proof.Renew();
            }
        }

        if (_waiting.Count > 0 && !_isTicking)
        {
            _isTicking = true;
            _host.After(Tick, () =>
            {
                _isTicking = false;
                Advance();
            });
        }
    }

    private bool LacksProof(Read read) => (read.Token is { IsSaturated: true } && read.Level != ConsistencyLevel.QuorumRead && !Proof.IsAfter(read.Arrived))
        || (read.Level == ConsistencyLevel.QuorumRead && IsAssigned && Proof.Number <= read.EarlierProofs)
        || (read.Level == ConsistencyLevel.BoundedStaleness && !(Proof.AgeAt(read.Arrived) <= read.WantedAge));

    private bool IsBehindToken(Read read) => read.Token is { } token
        && (Engine.State.Applied.Index < read.MinIndex || TokenRules.MissesHandoff(token, _replica.Ownership) || (token.IsSaturated && !Proof.IsAfter(read.Arrived)));

    private bool IsSatisfied(Read read, bool isLate) => read.Level switch
    {
        ConsistencyLevel.QuorumRead when IsAssigned => Proof.Number > read.EarlierProofs,
        ConsistencyLevel.QuorumRead => read.Poll is { IsReached: true, IsOutdated: false },

        // With a bound in entries alone, an old proof will do if no new one can be had. The reply states its age.
        ConsistencyLevel.BoundedStaleness => Proof.AgeAt(read.Arrived) is { } age && (age <= read.WantedAge || (isLate && read.MaxAge is null))
            && KnownLag <= read.MaxLag && !IsBehindToken(read),
        _ => !IsBehindToken(read),
    };

    private bool TryEnd(Read read, MonotonicTime now)
    {
        bool isLate = now >= read.Deadline;
        if ((Unfitness(_replica) ?? read.Poll?.Failure) is { } trouble)
        {
            _host.Refuse(read.Request, ResponseOutcome.Unavailable, trouble);
        }
        else if (read.Token is not null && TokenRules.Objection(read.Token, _replica) is { } objection)
        {
            // A new replica learns its lineage while the read waits.
            _host.Refuse(read.Request, ResponseOutcome.BadRequest, objection);
        }
        else if (IsSatisfied(read, isLate) && Engine.Results is not { IsReplaying: true })
        {
            return TryServe(read, isLate);
        }
        else if (isLate)
        {
            ResponseOutcome outcome = read.Level == ConsistencyLevel.QuorumRead ? ResponseOutcome.Unavailable : ResponseOutcome.TooStale;
            _host.Respond(read.Request, ResponseTo(read, outcome) with { Detail = Encoding.UTF8.GetBytes(Shortfall(read)) }, default);
        }
        else
        {
            return false;
        }

        return true;
    }

    private bool TryServe(Read read, bool isLate)
    {
        if (Engine.Ports.ReadBudget?.IsSpent(read.Scope) == true)
        {
            if (isLate)
            {
                _host.Refuse(read.Request, ResponseOutcome.Overloaded, "too many costly reads wait at this replica");
            }

            return isLate;
        }

        // A transaction may be acknowledged while it still holds its locks here, so every level waits for them.
        using var answer = new PooledBuffer(maxBytes: Array.MaxLength);
        QueryOutcome outcome;
        MonotonicTime began = Engine.Ports.Clock.Now;
        try
        {
            outcome = Engine.State.Query(read.Query, read.Scope, answer, isLinearizable: true);
        }
        catch (InvariantViolationException fault)
        {
            // This may run outside the replica's actor. A failing disk must stop the replica, and not the caller.
            _replica.Break(fault);
            _host.Refuse(read.Request, ResponseOutcome.Unavailable, fault.Message);
            return true;
        }

        if (outcome == QueryOutcome.KeyLocked && !isLate)
        {
            _hasLocked = true;
            return false;
        }

        Engine.Ports.ReadBudget?.Charge(read.Scope, Engine.Ports.Clock.Now.Since(began));
        ReadOnlySpan<byte> token = read.Token is null ? default : TokenRules.Issue(_host.Cluster, _replica).Bytes;
        ReadOnlyMemory<byte> proof = read.Level == ConsistencyLevel.BoundedStaleness ? Proof.Certificate : CommitProof();
        _host.Respond(read.Request, ResponseTo(read, ResponseOutcomes.Of(outcome)) with { Result = answer.WrittenSpan, Token = token }, proof);
        return true;
    }

    private ClientResponse ResponseTo(Read read, ResponseOutcome outcome) => new()
    {
        Outcome = outcome,
        Level = read.Level,
        Frontier = Engine.State.Applied with { Group = _replica.Group },
        KnownLagEntries = KnownLag,
        ProofAgeMs = read.Level == ConsistencyLevel.BoundedStaleness && Proof.AgeAt(read.Arrived) is { } age ? Math.Max(1, Milliseconds(age)) : 0,
    };

    private string Shortfall(Read read)
    {
        LogPosition applied = Engine.State.Applied.Position;
        TimeSpan? age = Proof.AgeAt(read.Arrived);
        return read switch
        {
            _ when Engine.Results is { IsReplaying: true } => "this replica is replaying its log",
            { Poll.HasEnded: true } => $"a voter holds {read.Poll.Highest}, which is not known to be committed or superseded; this replica has applied {applied}",
            { Level: ConsistencyLevel.QuorumRead } when IsAssigned => "the primary did not confirm the quorum read in time",
            { Level: ConsistencyLevel.QuorumRead } => "too few voters answered in time for a quorum read",
            _ when applied.Index < read.MinIndex => $"the session has seen entry {read.MinIndex} of {_replica.Group}, and this replica has applied {applied.Index}",
            { Token.IsSaturated: true } when IsBehindToken(read) => "the token is saturated, and the leader did not confirm this replica's state",
            _ when IsBehindToken(read) => "the session has seen a handoff of these keys that this replica has not applied",
            _ when age is null => $"this replica has no proof of freshness and could not get one; it has applied {applied.Index} entries",
            _ when age > read.MaxAge => $"this replica's newest proof is {Milliseconds(age.Value)} ms old, and the bound is {Milliseconds(read.WantedAge)} ms",
            _ => $"this replica lags by {KnownLag} entries with a proof that is {Milliseconds(age.Value)} ms old, and the bound is {read.MaxLag} entries",
        };
    }

    /// <summary>Empty only for a state that came from a snapshot, until the replica hears of a commit.</summary>
    private ReadOnlyMemory<byte> CommitProof()
    {
        LogIndex applied = Engine.State.Applied.Index;
        CommitCertificate? commit = Engine.LastCommit?.Frontier.Index >= applied ? Engine.LastCommit : Engine.Stepper.LatestCommit;
        if (commit is null || commit.Frontier.Index < applied)
        {
            return default;
        }

        LeaderEpoch lastEpoch = Engine.Log.Tail.Epoch;
        _commit = ReferenceEquals(commit, _commit.Certificate) && lastEpoch == _commit.LastEpoch ? _commit : (commit, lastEpoch, ProofCodec.Encode(commit, Engine.Log.Runs));
        return _commit.Encoded;
    }

    private static ulong Milliseconds(TimeSpan time) => (ulong)Math.Ceiling(time.TotalMilliseconds);

    private sealed record Read(RequestToken Request, byte[] Query, KeyRange? Scope, ConsistencyLevel Level, CausalToken? Token, MonotonicTime Arrived, MonotonicTime Deadline)
    {
        public TimeSpan? MaxAge { get; init; }
        public TimeSpan WantedAge => MaxAge ?? FreshnessProof.RenewalInterval;
        public ulong MaxLag { get; init; }
        public LogIndex MinIndex { get; init; }

        public long EarlierProofs { get; init; }
        public QuorumPoll? Poll { get; set; }
    }
}
