using ActorPhysics.Core.Bft;

namespace ActorPhysics.Wire.Bft;

/// <summary>One member's results for one request.</summary>
internal sealed record SignedReply(BftVote Vote, ReadOnlyMemory<byte> Results, QuorumCertificate Commit)
{
    /// <summary>All that the member knows. They prove themselves, so its signature does not cover them.</summary>
    public CommittedBlock[] KeyChanges { get; init; } = [];

    public static Statement StatementOf(Digest request, ReadOnlySpan<byte> results, QuorumCertificate commit) =>
        commit.Statement with { Kind = StatementKind.Reply, Digest = Digest.Of([], [request, Digest.Of(results), Digest.Of(BftCodec.Encode(commit))]) };
}

/// <summary>A commit certificate, with the key changes that lead from the founding keys to its signers.</summary>
internal sealed record ByzantineProof(QuorumCertificate Certificate, CommittedBlock[] KeyChanges);

/// <summary>Collects the replies to one request until f + 1 members have signed the same results.</summary>
internal sealed class ReplyTally(BftGroup group, SignedRequest request)
{
    private readonly List<SignedReply> _replies = [];

    /// <summary>With the key changes that the replies have proved.</summary>
    public BftGroup Group { get; private set; } = group;

    /// <summary>A replaced key counts no more, whatever index its reply names.</summary>
    public void Adopt(BftGroup changed)
    {
        if (changed.ChangeCount > Group.ChangeCount)
        {
            Group = changed;
            _replies.RemoveAll(known => !changed.IsValid(known.Vote));
        }
    }

    /// <returns>The agreed reply, with a valid commit certificate; null until there is one.</returns>
    public SignedReply? Add(ReadOnlySpan<byte> encoded)
    {
        if (BftCodec.DecodeReply(encoded) is not { Vote: var vote } reply)
        {
            return null;
        }

        Adopt(Group.With(reply.KeyChanges.Skip(Group.ChangeCount)));
        if (_replies.Exists(known => known.Vote.Author == vote.Author && known.Vote.Statement.Index == vote.Statement.Index)
            || vote.Statement != SignedReply.StatementOf(request.Digest, reply.Results.Span, reply.Commit)
            || !Group.IsValid(vote))
        {
            return null;
        }

        _replies.Add(reply);
        List<SignedReply> equal = _replies.FindAll(known => known.Vote.Statement.Index == vote.Statement.Index && known.Results.Span.SequenceEqual(reply.Results.Span));
        return equal.Count < Group.WeakQuorumSize ? null : equal.Find(known => Group.IsValid(known.Commit, StatementKind.Commit, IsInAll));

        // One of these members is honest and has checked its own certificate.
        bool IsInAll(BftVote signed) => equal.TrueForAll(known => Array.Exists(
            known.Commit.Votes, other => (other.Statement, other.Author) == (signed.Statement, signed.Author) && other.Signature.Span.SequenceEqual(signed.Signature.Span)));
    }
}
