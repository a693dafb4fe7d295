using ActorPhysics.Core.Bft;

namespace ActorPhysics.Protocol.Bft;

/// <summary>Each member's newest vote of one kind at one index. A signature is checked only when something depends on it.</summary>
internal sealed class VoteSet(BftGroup group)
{
    private readonly (BftVote? Vote, bool IsVerified)[] _votes = new (BftVote?, bool)[group.Members.Length];

    public IEnumerable<BftVote> Unverified => _votes.Select(held => held.Vote).OfType<BftVote>();

    /// <returns>The proof, if the vote conflicts with the one that is held.</returns>
    public Equivocation? Add(BftVote vote, bool isVerified)
    {
        int author = group.Members.IndexOf(vote.Author);
        if (author < 0)
        {
            return null;
        }

        if (_votes[author].Vote is not { } held || (isVerified && held.Statement == vote.Statement))
        {
            _votes[author] = (vote, isVerified);
            return null;
        }

        bool isRepeat = held.Statement == vote.Statement && (_votes[author].IsVerified || held.Signature.Span.SequenceEqual(vote.Signature.Span));
        if (isRepeat || !(isVerified || group.IsValid(vote)))
        {
            return null;
        }

        if (vote.Statement.View > held.Statement.View || !Verify(author))
        {
            _votes[author] = (vote, true);
            return null;
        }

        return vote.Statement.View == held.Statement.View && vote.Statement != held.Statement ? new Equivocation(held, vote) : null;
    }

    public QuorumCertificate? TryCertify(Statement statement)
    {
        int needed = group.QuorumSize;
        if (_votes.Count(held => held.Vote?.Statement == statement) < needed)
        {
            return null;
        }

        List<BftVote> valid = [.. _votes.Where(held => held.IsVerified && held.Vote!.Statement == statement).Select(held => held.Vote!).Take(needed)];
        for (int author = 0; author < _votes.Length && valid.Count < needed; author++)
        {
            if (_votes[author] is ({ } vote, false) && vote.Statement == statement && Verify(author))
            {
                valid.Add(vote);
            }
        }

        return valid.Count == needed ? new QuorumCertificate(statement, [.. valid]) : null;
    }

    /// <summary>Drops the author's vote if it is forged.</summary>
    private bool Verify(int author)
    {
        (BftVote? vote, bool isVerified) = _votes[author];
        _votes[author] = isVerified || group.IsValid(vote!) ? (vote, true) : default;
        return _votes[author].IsVerified;
    }
}
