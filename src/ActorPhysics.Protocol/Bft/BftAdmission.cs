using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Bft;

/// <summary>
/// Keeps a member that has forgotten a promise from voting. After each start it asks its peers what they hold of its key, and it answers theirs
/// (docs/design/byzantine.md, "Lost storage").
/// </summary>
internal sealed class BftAdmission(BftMemberState state)
{
    // Bounds the search of the log for the votes of a member that has been away.
    private const int MaxBlocksSearched = 1024;

    // After a restart a quorum's answers are not all that can be had: the others' come with their next heartbeat.
    private const int RestartPatienceTicks = 3;

    private readonly Digest _nonce = state.NewNonce();
    private readonly SortedSet<NodeId> _witnesses = [];

    // Peers of a release that answers no introduction.
    private readonly SortedSet<NodeId> _mute = [];

    // Unverified: only their author has to be convinced.
    private readonly SortedDictionary<(NodeId Author, StatementKind Kind), BftVote> _latest = [];
    private int _ticksWithQuorum;

    private BftGroup Group => state.Group;

    /// <summary>With its own. A peer that cannot answer counts only for a journal that is known to be the key's.</summary>
    private int Answers => 1 + (state.Standing.IsConfirmed ? _witnesses.Union(_mute).Count() : _witnesses.Count);

    public void Tick() => _ticksWithQuorum = !state.IsAdmitted && !state.IsBarred && Answers >= Group.QuorumSize ? _ticksWithQuorum + 1 : 0;

    /// <returns>Whether the member has just been admitted.</returns>
    public bool TryAdmit()
    {
        if (state.IsAdmitted || state.IsBarred)
        {
            return false;
        }

        bool isConfirmed = state.Standing.IsConfirmed;
        if (Answers < (_ticksWithQuorum < (isConfirmed ? RestartPatienceTicks : state.Options.TimeoutTicks) ? Group.Members.Length : Group.QuorumSize))
        {
            return false;
        }

        if (!isConfirmed)
        {
            state.Store(state.Standing with { IsConfirmed = true });
        }

        return state.IsAdmitted = true;
    }

    public void OnKeyChanged(NodeId member)
    {
        _witnesses.RemoveWhere(witness => witness == member || member == state.Self);
        foreach (StatementKind kind in Enum.GetValues<StatementKind>())
        {
            _latest.Remove((member, kind));
        }
    }

    public void OnStatus(NodeId from, BftMessage.Status status)
    {
        if (!status.AnswersIntroductions)
        {
            _mute.Add(from);
            return;
        }

        _mute.Remove(from);
        if (!state.IsBarred && !_witnesses.Contains(from))
        {
            state.Send(new BftMessage.Introduction(state.Standing.Binding, _nonce), from);
        }
    }

    public void OnIntroduction(NodeId from, BftMessage.Introduction introduction)
    {
        Keep(introduction.Binding);
        if (!state.Bindings.TryGetValue(from, out BftVote? binding))
        {
            return;
        }

        if (state.IsBarred)
        {
            // It may have forgotten an earlier binding, so it vouches for nobody. What it does hold still counts.
            state.Send(new BftMessage.Votes([binding, .. PromisesOf(from)]), from);
            return;
        }

        BftVote[] shown = [.. PromisesOf(from), state.Standing.Binding, .. state.Bindings.Values];
        state.Send(new BftMessage.Testimony(state.Sign(StatementOf(from, introduction.Nonce, shown)), shown), from);
    }

    public void OnTestimony(BftMessage.Testimony testimony)
    {
        (BftVote vote, BftVote[] shown) = testimony;
        if (vote.Author == state.Self || _witnesses.Contains(vote.Author) || shown.Length > Group.Members.Length + BftMessage.Votes.MaxItems
            || vote.Statement != StatementOf(state.Self, _nonce, shown) || !Group.IsValid(vote))
        {
            return;
        }

        Array.ForEach(shown, Check);
        Array.ForEach(shown, Keep);
        if (Array.Exists(shown, each => each.Author == state.Self && each.Statement == state.Standing.Binding.Statement))
        {
            _witnesses.Add(vote.Author);
        }
    }

    /// <summary>Looks for forgotten promises of this member in any message, and notes the sender's.</summary>
    public void Inspect(NodeId from, BftMessage message)
    {
        IEnumerable<BftVote> votes = message switch
        {
            BftMessage.Votes { Items.Length: <= BftMessage.Votes.MaxItems } several => several.Items,
            BftMessage.Proposal proposal => [proposal.Vote],
            BftMessage.ViewChange change => change.Lock?.Votes ?? [],
            BftMessage.NewView start => PromisesIn(start),
            BftMessage.Blocks blocks => blocks.Items.SelectMany(entry => entry.Certificate.Votes),
            _ => [],
        };
        foreach (BftVote vote in votes)
        {
            Check(vote);
            if (vote.Author == from && vote.Statement.Kind is StatementKind.Prepare or StatementKind.Commit or StatementKind.ViewChange
                && (!_latest.TryGetValue((from, vote.Statement.Kind), out BftVote? held) || vote.Statement.Outranks(held.Statement)))
            {
                _latest[(from, vote.Statement.Kind)] = vote;
            }
        }
    }

    /// <summary>Covers what is shown, so that nobody can remove it on the way.</summary>
    private static Statement StatementOf(NodeId asker, Digest nonce, BftVote[] shown) =>
        new(StatementKind.Testimony, View: 0, asker.Value, Digest.Of([], [nonce, .. shown.Select(DigestOf)]));

    private static Digest DigestOf(BftVote vote) =>
        Digest.Of([vote.Author.Value, (ulong)vote.Statement.Kind, vote.Statement.View, vote.Statement.Index], [vote.Statement.Digest, Digest.Of(vote.Signature.Span)]);

    private static IEnumerable<BftVote> PromisesIn(BftMessage.NewView? start) =>
        start is null ? [] : [start.Vote, .. start.Reports.Select(report => report.Vote)];

    private static bool IsBeyond(Statement shown, Statement kept) => shown.Outranks(kept) || (!kept.Outranks(shown) && shown.Digest != kept.Digest);

    /// <summary>At most seven.</summary>
    private IEnumerable<BftVote> PromisesOf(NodeId member)
    {
        IEnumerable<BftVote> commits =
            state.After(state.Committed - Math.Min(MaxBlocksSearched, state.Committed - state.Trimmed))
                .SelectMany(entry => entry.Certificate.Votes);
        return
        [
            .. _latest.Values.Where(IsItsOwn),
            .. commits.Where(IsItsOwn).TakeLast(1),
            .. (state.Lock?.Votes ?? []).Where(IsItsOwn),
            .. PromisesIn(state.Start).Where(IsItsOwn),
        ];

        bool IsItsOwn(BftVote vote) => vote.Author == member;
    }

    private void Keep(BftVote binding)
    {
        if (binding.Statement.Kind == StatementKind.Binding && binding.Author != state.Self && !state.Bindings.ContainsKey(binding.Author) && Group.IsValid(binding))
        {
            state.Store(new BftRecord.Witnessed(binding));
        }
    }

    /// <summary>A promise is durable before it is sent, so no peer can bar a member whose storage is whole.</summary>
    private void Check(BftVote vote)
    {
        if (vote.Author == state.Self && !state.IsBarred && ForgottenIn(vote.Statement) is { } forgotten && Group.IsValid(vote))
        {
            state.Store(state.Standing with { Loss = $"a peer holds {forgotten}" });
        }
    }

    private string? ForgottenIn(Statement shown) => shown.Kind switch
    {
        StatementKind.Binding when shown != state.Standing.Binding.Statement => "proof that its key was used with another journal",
        StatementKind.Prepare or StatementKind.Commit when shown.Index > Group.LastChangeOf(state.Self)
            && IsBeyond(shown, (shown.Kind == StatementKind.Prepare ? state.Prepared?.Statement : state.Lock?.Statement) ?? default) =>
            $"its vote for index {shown.Index}, which its journal lacks",
        StatementKind.ViewChange or StatementKind.NewView when shown.View > state.View => $"its change to view {shown.View}, which its journal lacks",
        _ => null,
    };
}
