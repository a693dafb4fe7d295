using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Bft;

/// <summary>Makes one of this member's snapshots stable once a quorum has signed the same.</summary>
internal sealed class CheckpointVotes(BftMemberState state)
{
    public const int MaxPending = 4;

    private readonly List<StateSummary> _pending = [];
    private readonly SortedDictionary<NodeId, List<BftVote>> _votes = [];

    /// <summary>This member's snapshots after the stable one, oldest first.</summary>
    public IReadOnlyList<StateSummary> Pending => _pending;

    /// <summary>An index at which a quorum certified another state than this member's; 0 if none since the stable checkpoint.</summary>
    public ulong DivergedAt { get => field > state.StableIndex ? field : 0; private set; }

    public void Taken(StateSummary snapshot)
    {
        if (snapshot.Index > state.StableIndex)
        {
            snapshot = snapshot with { KeyChanges = state.Group.ChangesThrough(snapshot.Index) };
            _pending.Add(snapshot);
            _pending.RemoveRange(0, Math.Max(0, _pending.Count - MaxPending));
            Retransmit();
            TryCertify(snapshot.Statement);
        }
    }

    public void Retransmit()
    {
        if (!state.MayVote)
        {
            return;
        }

        // The others may need a vote that completes this member's own certificate, so it is sent before it is counted.
        List<BftVote> known = _votes.GetValueOrDefault(state.Self) ?? [];
        BftVote[] own =
        [
            .. _pending.Where(snapshot => snapshot.Index > state.Group.LastChangeOf(state.Self))
                .Select(snapshot => known.Find(vote => vote.Statement == snapshot.Statement) ?? state.Sign(snapshot.Statement)),
        ];
        if (own.Length > 0)
        {
            state.Send(new BftMessage.Votes(own));
            Array.ForEach(own, OnVote);
        }
    }

    public void OnKeyChanged(NodeId member) => _votes.Remove(member);

    public void OnVote(BftVote vote)
    {
        List<BftVote> known = _votes.GetValueOrDefault(vote.Author) ?? [];
        if (vote.Statement.Index > state.StableIndex && !known.Exists(held => held.Statement == vote.Statement) && state.Group.IsValid(vote))
        {
            _votes[vote.Author] = [.. known.Append(vote).OrderBy(held => held.Statement.Index).TakeLast(MaxPending)];
            TryCertify(vote.Statement);
        }
    }

    public void OnStable(StableCheckpoint checkpoint)
    {
        if (checkpoint.State.Index != DivergedAt && _pending.Exists(own => own.Index == checkpoint.State.Index) && state.Group.IsValid(checkpoint))
        {
            Adopt(checkpoint.Certificate);
        }
    }

    public void Stabilize(StableCheckpoint checkpoint)
    {
        _pending.RemoveAll(own => own.Index <= checkpoint.State.Index);
        state.Stabilize(checkpoint);
    }

    private void TryCertify(Statement statement)
    {
        BftVote[] equal = [.. _votes.Values.SelectMany(votes => votes).Where(vote => vote.Statement == statement)];
        if (equal.Length >= state.Group.QuorumSize)
        {
            Adopt(new QuorumCertificate(statement, equal));
        }
    }

    private void Adopt(QuorumCertificate certificate)
    {
        StateSummary? own = _pending.Find(snapshot => snapshot.Index == certificate.Statement.Index);
        if (own?.Statement == certificate.Statement)
        {
            Stabilize(new StableCheckpoint(own, certificate));
        }
        else if (own is not null)
        {
            DivergedAt = own.Index;
        }
    }
}
