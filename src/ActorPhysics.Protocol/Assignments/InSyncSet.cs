using System.Collections.Immutable;
using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>The primary's side of its assignment: whom commits and reads wait for, and the compare-and-set that changes it. One change is open at a time.</summary>
internal sealed class InSyncSet(ReplicaState state, List<PeerProgress> peers, Assignment assignment)
{
    // A primary that cannot commit for this many peer timeouts steps down.
    private const int StallTimeouts = 3;

    // The backups of a new group may still be starting, and its first writes should reach them too.
    private const int FoundingTimeouts = 5;

    // Commits wait for these before the config group hears of them.
    private ImmutableArray<ReplicaId> _joining = [];

    // Members that turned out to lack committed entries.
    private ImmutableArray<ReplicaId> _incomplete = [];
    private Assignment? _proposed;
    private AskConfigGroup? _request;
    private bool _isUnanswered;
    private (LogIndex Durable, MonotonicTime Since) _disk = (LogIndex.Zero, state.Now);

    /// <summary>The newest assignment that is known to be committed.</summary>
    public Assignment Current { get; private set; } = assignment;

    /// <summary>Whom commits and reads wait for. Invariant: it contains the config group's set, whatever becomes of the open change.</summary>
    public MemberSet Required => Quorums.SetOf(Current.InSync.AsSpan()).Union(Quorums.SetOf(_joining.AsSpan()));

    public bool IsSettled => _proposed is null;

    /// <summary>A change is open, or a connected voter has yet to join. The set is reviewed at heartbeats, so the group must not be quiescent.</summary>
    public bool HasWork => !IsSettled || peers.Exists(peer => peer is { Connected: true, Position: >= 0 } && !Contains(peer.Peer));

    /// <summary>Why writes are refused, or null.</summary>
    public string? Shortage => Current.InSync.Length < Quorums.MinInSync
        ? $"writes are refused: min-in-sync is {Quorums.MinInSync}, and the in-sync set is only {{{AssignmentText.Nodes(Current.InSync, state.Configuration)}}}"
        : null;

    /// <summary>Why strong reads are refused, or null. They need a commit in this epoch, and commands of an earlier one hold that back.</summary>
    public string? ReadObstacle => state.InSyncThrough.Epoch == state.Epoch && state.LatestCommit?.Frontier.Epoch != state.Epoch && Shortage is { } shortage
        ? $"{shortage}; so are strong reads, because the last writes in the log may or may not have been acknowledged"
        : null;

    public string? Obstacle => ReadObstacle ?? Shortage ?? (_isUnanswered && !RequiredPeers.All(IsAlive) ? AssignmentText.NoConfigGroup : null);

    /// <summary>Whether a joint configuration must stay, because the set has not moved to the new members yet.</summary>
    public bool DelaysMembership => state.Configuration.Stage == MembershipStage.Joint && !(IsSettled && HasNewMembers && !Current.InSync.Any(IsLeaving));

    /// <summary>The member that should take over now from a primary that leaves the group; otherwise null.</summary>
    public PeerProgress? Successor => IsLeaving(state.Self) && HasNewMembers ? peers.Find(peer => MaySucceed(peer.Peer) && !IsLeaving(peer.Peer) && IsAlive(peer)) : null;

    private QuorumSystem Quorums => state.Configuration.Quorums;

    private IEnumerable<PeerProgress> RequiredPeers => peers.Where(peer => Required.Contains(peer.Position));

    /// <summary>Before its first commit a primary does not know where the trunk ends. An uncommitted configuration may name voters that the next primary lacks.</summary>
    private bool KnowsTrunk => state.IsEpochEstablished && state.IsConfigurationFinal;

    private bool HasNewMembers => KnowsTrunk && peers.TrueForAll(peer => peer.Position < 0 || IsLeaving(peer.Peer) || Contains(peer.Peer) || !IsAlive(peer));

    public bool Contains(ReplicaId replica) => Current.InSync.Contains(replica);

    public bool MaySucceed(ReplicaId replica) => IsSettled && Contains(replica);

    /// <summary>Moves <see cref="ReplicaState.InSyncThrough"/> up to what the set holds, and returns the highest index that may be committed.</summary>
    public LogIndex Advance()
    {
        LogIndex held = Current.Floor == default ? LogIndex.Zero : HeldByAll();
        if (held > state.InSyncThrough.Index && state.Log.EpochAt(held) == state.Epoch)
        {
            state.InSyncThrough = new LogPosition(state.Epoch, held);
        }

        return MinInSyncRules.CommitLimit(state, peers, held, Current.Floor.Index);
    }

    /// <summary>Proposes the set that the peers' progress calls for, unless a change is open.</summary>
    /// <param name="always">Also an unchanged one, to find out whether the config group answers.</param>
    public void Review(bool always = false)
    {
        if (!IsSettled)
        {
            return;
        }

        _incomplete = _incomplete.RemoveAll(member => !Contains(member));
        _joining = [.. peers.Where(MayJoin).Select(peer => peer.Peer)];
        ImmutableArray<ReplicaId> wanted = [.. peers.Where(Belongs).Select(peer => peer.Peer).Append(state.Self).Order()];
        bool setsFirstFloor = Current.Floor == default && state.Log.EpochAt(HeldByAll()) == state.Epoch;
        if (always || setsFirstFloor || !wanted.SequenceEqual(Current.InSync))
        {
            LogPosition floor = setsFirstFloor ? state.Log.PositionAt(MinInSyncRules.CommitLimit(state, peers, HeldByAll(), LogIndex.Zero))
                : KnowsTrunk && state.LatestCommit?.Frontier is { } committed && committed.Epoch == state.Epoch ? committed
                : Current.Floor;
            _proposed = Current with { Version = Current.Version + 1, InSync = wanted, Floor = floor };
            Resend();
        }
    }

    /// <summary>An open change is repeated as it is, because the first attempt may still take effect.</summary>
    public void Resend()
    {
        if (_proposed is not null)
        {
            _request ??= state.AskConfigGroup(new ChangeInSync(_proposed));
        }
    }

    /// <returns>False if the config group has decided anything else: this replica is not its primary.</returns>
    public bool OnAnswer(ConfigGroupAnswered answer)
    {
        if (answer.Request != _request)
        {
            return true;
        }

        (_request, _isUnanswered) = (null, answer.Assignment is null);
        if (answer.Assignment is not null && answer.Assignment == _proposed)
        {
            (Current, _proposed) = (_proposed, null);
        }

        return _isUnanswered || IsSettled;
    }

    /// <summary>A member that lost its data gets none until it is out of the set. With a part of the log it could pass for complete.</summary>
    /// <returns>Whether the conflict must be ignored for now.</returns>
    public bool Withholds(PeerProgress peer, AppendConflict conflict)
    {
        bool lacksTrunk = Required.Contains(peer.Position) && peer.Match == LogIndex.Zero && conflict.Hint.Index < LogIndex.Max(Current.Floor.Index, state.FinalThrough);
        _incomplete = lacksTrunk && !_incomplete.Contains(peer.Peer) ? _incomplete.Add(peer.Peer) : _incomplete;
        return lacksTrunk;
    }

    /// <summary>Why the primary should step down, or null. Call at each heartbeat.</summary>
    public string? CheckStall()
    {
        LogIndex durable = state.Boundaries.Durable;
        if (durable != _disk.Durable || !RequiredPeers.Any(peer => peer.Match > durable))
        {
            _disk = (durable, state.Now);
        }

        TimeSpan timeout = state.PeerTimeout * StallTimeouts;
        return state.Now.Since(_disk.Since) >= timeout ? "its disk is stuck, and that of a backup is not"
            : _isUnanswered && RequiredPeers.Any(peer => !peer.IsLive(state.Now, timeout)) ? $"an in-sync member is silent, and {AssignmentText.NoConfigGroup}"
            : null;
    }

    /// <summary>The time that a group was quiescent does not count against the primary's disk.</summary>
    public void OnWoken() => _disk.Since = state.Now;

    public InSyncSet Fork(ReplicaState forked, List<PeerProgress> forkedPeers) => new(forked, forkedPeers, Current)
    {
        _joining = _joining,
        _incomplete = _incomplete,
        _proposed = _proposed,
        _request = _request,
        _isUnanswered = _isUnanswered,
        _disk = _disk,
    };

    public void DigestTo(FingerprintBuilder digest)
    {
        digest.AddAssignment(Current);
        digest.AddAssignment(_proposed);
        digest.AddUnordered(_joining, static (each, member) => each.Add(member));
        digest.AddUnordered(_incomplete, static (each, member) => each.Add(member));
        digest.Add(_request is not null);
        digest.Add(_isUnanswered);
        digest.Add(_disk.Durable);
        digest.AddAge(_disk.Since, state.Options.ElectionTimeoutMaximum * StallTimeouts);
    }

    private LogIndex HeldByAll()
    {
        MemberSet required = Required;
        LogIndex held = state.Boundaries.Durable;
        foreach (PeerProgress peer in peers)
        {
            held = required.Contains(peer.Position) || IsAwaitedLearner(peer) ? LogIndex.Min(held, peer.Match) : held;
        }

        // A config group that was recovered by force may name a replica that is no voter here.
        return Quorums.SetOf(Current.InSync.AsSpan()).Count == Current.InSync.Length ? held : LogIndex.Zero;
    }

    private bool Belongs(PeerProgress peer) => Contains(peer.Peer)
        ? peer.Position >= 0 && IsAlive(peer) && !_incomplete.Contains(peer.Peer) && !(IsLeaving(peer.Peer) && !IsLeaving(state.Self) && HasNewMembers)
        : _joining.Contains(peer.Peer) && peer.Match >= state.FinalThrough;

    // Under load a backup never draws level by itself, so commits wait for it once one append closes the gap.
    private bool MayJoin(PeerProgress peer) =>
        !Contains(peer.Peer) && KnowsTrunk && peer.Position >= 0 && !IsLeaving(peer.Peer) && IsOneAppendBehind(peer);

    // Likewise a learner, whose copy is to stand in for that of a voter from the joint stage on.
    private bool IsAwaitedLearner(PeerProgress peer) =>
        peer.Position < 0 && Quorums.MinInSync > 1 && state.Configuration.Target?.Find(peer.Peer) is { Votes: true } && IsOneAppendBehind(peer);

    private bool IsOneAppendBehind(PeerProgress peer) =>
        IsAlive(peer) && peer.Mode == ReplicationMode.Replicate && peer.Match.Plus((ulong)state.Options.MaximumBatchEntries) >= state.FinalThrough;

    private bool IsAlive(PeerProgress peer) => peer.Connected && peer.IsLive(state.Now, state.PeerTimeout * (Current.Floor == default ? FoundingTimeouts : 1));

    private bool IsLeaving(ReplicaId replica) => MinInSyncRules.IsLeaving(state.Configuration, replica);
}
