using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Bft;

/// <summary>The normal case: propose, prepare and commit, one index at a time.</summary>
internal sealed class Agreement(BftMemberState state, RequestPool pool, ViewChanger views)
{
    /// <summary>Later indexes are buffered, so that a slow member keeps up. Earlier ones are kept to find conflicting votes.</summary>
    public const int Window = 16;

    private readonly SortedDictionary<ulong, Slot> _slots = [];

    public int SlotCount => _slots.Count;

    private BftGroup Group => state.Group;

    private Statement Floor => state.Start?.Floor ?? default;

    /// <summary>The indexes through a known key change are committed, and may be under other keys.</summary>
    private bool MayVote => state.MayVote && state.Next > Group.LastChange;

    public void OnProposal(BftMessage.Proposal proposal)
    {
        (BftVote vote, Block block) = proposal;
        if (vote.Statement.Kind != StatementKind.Prepare || vote.Statement.View != state.View || vote.Author != state.Leader
            || SlotAt(block.Index) is not { } slot || !block.IsNamedBy(vote.Statement) || !Group.IsValid(vote))
        {
            return;
        }

        if (block.Index >= state.Next && slot.Proposal?.Vote.Statement.View != state.View && FitsLimits(block))
        {
            (slot.Proposal, slot.IsJudged) = (proposal, false);
        }

        OnVote(vote, isVerified: true);
    }

    public void OnVote(BftVote vote, bool isVerified = false)
    {
        Slot? slot = SlotAt(vote.Statement.Index);
        if ((vote.Statement.Kind == StatementKind.Prepare ? slot?.Prepares : slot?.Commits)?.Add(vote, isVerified) is not { } proof)
        {
            return;
        }

        if (!state.Equivocations.ContainsKey(vote.Author) && Group.Accuses(proof))
        {
            state.Store(new BftRecord.Equivocated(proof));
            state.Send(new BftMessage.Votes([proof.First, proof.Second]));
        }

        if (vote.Author == state.Leader && vote.Statement.View == state.View)
        {
            views.Complain(state.View + 1);
        }
    }

    public void Advance(LogTime now, bool mayPropose)
    {
        Slot slot;
        do
        {
            while (state.Next <= Group.LastChange && Group.Changes.FirstOrDefault(change => change.Block.Index == state.Next) is { } known)
            {
                Commit(known);
            }

            slot = SlotAt(state.Next)!;
            if (MayVote && state.IsViewStarted && !state.IsViewVoid && state.Next >= Floor.Index)
            {
                TryPrepare(slot, now, mayPropose);
                TryLock(slot);
            }
        }
        while (TryCommit(slot));
    }

    /// <summary>Takes the next block, whose certificate has been checked.</summary>
    public void Commit(CommittedBlock entry)
    {
        state.Learn(entry);
        state.Hold(entry.Block);
        state.Store(new BftRecord.Committed(entry.Certificate));
        state.Effects.Enqueue(new BftEffect.Apply(entry));
        pool.Committed(entry.Block);
        DropOldSlots();
    }

    public void DropOldSlots()
    {
        while (_slots.Count > 0 && _slots.Keys.First() is var oldest && oldest + Window <= state.Committed)
        {
            _slots.Remove(oldest);
        }
    }

    /// <summary>The votes for later indexes were checked with the key that has gone. Their authors repeat them.</summary>
    public void OnKeyChanged() => Array.ForEach([.. _slots.Keys.Where(index => index > Group.LastChange)], index => _slots.Remove(index));

    /// <summary>Repeats this member's votes for the next index. After a restart that also counts them here again.</summary>
    public void Retransmit()
    {
        if (!MayVote)
        {
            return;
        }

        if (state.Prepared is { Statement: var prepared } vote && prepared.Index == state.Next && prepared.View == state.View)
        {
            OnVote(vote, isVerified: true);
            state.Send(state.Leader == state.Self && state.Find(prepared) is { } block ? new BftMessage.Proposal(vote, block) : new BftMessage.Votes([vote]));
        }

        if (state.Lock?.Statement.Index == state.Next)
        {
            VoteToCommit(state.Lock.Statement);
        }
    }

    private void TryPrepare(Slot slot, LogTime now, bool mayPropose)
    {
        if (!IsAfter(state.Prepared?.Statement))
        {
            return;
        }

        if (state.Leader == state.Self)
        {
            if (mayPropose && NextBlock(now) is { } block)
            {
                state.Send(new BftMessage.Proposal(Prepare(block), block));
            }
        }
        else if (slot is { IsJudged: false, Proposal: { } proposal } && proposal.Vote.Statement.View == state.View)
        {
            slot.IsJudged = true;
            if (state.Next == Floor.Index ? proposal.Block.IsNamedBy(Floor) : IsAcceptable(proposal.Block, now))
            {
                // Passing on the leader's vote exposes a leader that tells members different things.
                state.Send(new BftMessage.Votes([Prepare(proposal.Block), proposal.Vote]));
            }
        }
    }

    private Block? NextBlock(LogTime now) =>
        state.Next == Floor.Index ? (views.Inherited?.IsNamedBy(Floor) == true ? views.Inherited : state.Find(Floor))
        : pool.Count > 0 && pool.NextBatch(now) is [_, ..] requests ? new Block(state.View, state.Next, now, requests)
        : null;

    private bool FitsLimits(Block block) =>
        block.Requests.Length > 0 && block.Requests.Sum(request => (long)request.SizeBytes) <= Math.Max(state.Options.BatchBytes, state.Options.MaxRequestBytes);

    private bool IsAcceptable(Block block, LogTime now) =>
        block.View == state.View
        && BftOptions.AreWithin(BftOptions.MaxClockSkewMs, block.Time, now)
        && (block.Requests.Length == 1 || !block.Requests.Any(request => request.IsKeyChange))
        && block.Requests.DistinctBy(request => request.Digest).Count() == block.Requests.Length
        && block.Requests.All(request => RequestPool.IsFresh(request, block.Time) && (pool.Contains(request) || Group.IsValid(request)));

    private BftVote Prepare(Block block)
    {
        BftVote vote = state.Sign(new Statement(StatementKind.Prepare, state.View, block.Index, block.Digest));
        state.Hold(block);
        state.Store(new BftRecord.Prepared(vote));
        OnVote(vote, isVerified: true);
        return vote;
    }

    private void TryLock(Slot slot)
    {
        if (IsAfter(state.Lock?.Statement) && state.Prepared?.Statement is { } prepared && prepared.View == state.View && slot.Prepares.TryCertify(prepared) is { } certificate)
        {
            state.Store(new BftRecord.Locked(certificate));
            VoteToCommit(prepared);
        }
    }

    private void VoteToCommit(Statement prepared)
    {
        BftVote vote = state.Sign(prepared with { Kind = StatementKind.Commit });
        state.Send(new BftMessage.Votes([vote]));
        OnVote(vote, isVerified: true);
    }

    private bool TryCommit(Slot slot)
    {
        foreach (BftVote vote in slot.Commits.Unverified)
        {
            Block? block = state.Find(vote.Statement) ?? slot.Proposal?.Block;
            if (block?.IsNamedBy(vote.Statement) == true && slot.Commits.TryCertify(vote.Statement) is { } certificate)
            {
                Commit(new CommittedBlock(block, certificate));
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether a vote for the next index in this view would outrank an earlier one.</summary>
    private bool IsAfter(Statement? earlier) => new Statement(StatementKind.Prepare, state.View, state.Next, default).Outranks(earlier ?? default);

    private Slot? SlotAt(ulong index) =>
        index > state.Committed + Window || index + Window <= state.Committed ? null
        : _slots.TryGetValue(index, out Slot? slot) ? slot
        : _slots[index] = new Slot(Group);

    private sealed class Slot(BftGroup group)
    {
        public BftMessage.Proposal? Proposal { get; set; }

        public bool IsJudged { get; set; }

        public VoteSet Prepares { get; } = new(group);

        public VoteSet Commits { get; } = new(group);
    }
}
