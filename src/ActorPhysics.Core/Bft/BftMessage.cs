namespace ActorPhysics.Core.Bft;

/// <summary>A member's signed word on its lock when it entered a view.</summary>
/// <param name="Lock"><c>default</c> if it had none.</param>
internal sealed record LockReport(BftVote Vote, Statement Lock);

/// <summary>What members send each other. Any message may be lost, repeated or made up.</summary>
internal abstract record BftMessage
{
    private BftMessage()
    {
    }

    /// <summary>From a client, or forwarded by a member.</summary>
    public sealed record Request(SignedRequest Signed) : BftMessage;

    /// <param name="Vote">The leader's prepare vote.</param>
    public sealed record Proposal(BftVote Vote, Block Block) : BftMessage;

    /// <summary>Prepare, commit and checkpoint votes and complaints, of any author.</summary>
    public sealed record Votes(BftVote[] Items) : BftMessage
    {
        public const int MaxItems = 8;
    }

    /// <param name="Block">The locked block, unless the sender has committed its index.</param>
    public sealed record ViewChange(LockReport Report, QuorumCertificate? Lock, Block? Block) : BftMessage;

    /// <param name="Lock">The highest of the reported locks.</param>
    public sealed record NewView(BftVote Vote, LockReport[] Reports, QuorumCertificate? Lock) : BftMessage
    {
        public ulong View => Vote.Statement.View;

        public Statement Floor => Lock?.Statement ?? default;
    }

    /// <summary>The heartbeat. Its numbers are unsigned hints.</summary>
    public sealed record Status(ulong StartedView, ulong Committed, ulong Trimmed, StableCheckpoint? Stable) : BftMessage
    {
        /// <summary>False in release 0.2.0, which knows no key changes either.</summary>
        public bool AnswersIntroductions { get; init; }

        /// <summary>The sender neither votes nor leads.</summary>
        public bool Abstains { get; init; }

        public int KeyChanges { get; init; }
    }

    /// <summary>Asks a peer to store the binding, unless it has one for that key.</summary>
    /// <param name="Nonce">New at each start.</param>
    public sealed record Introduction(BftVote Binding, Digest Nonce) : BftMessage;

    /// <summary>Answers an <see cref="Introduction"/>.</summary>
    /// <param name="Shown">The bindings that the sender has stored, and the asker's latest promises.</param>
    public sealed record Testimony(BftVote Vote, BftVote[] Shown) : BftMessage;

    public sealed record Fetch(ulong After) : BftMessage;

    /// <summary>The blocks after a <see cref="Fetch"/>, or those with the key changes that the receiver lacks.</summary>
    public sealed record Blocks(CommittedBlock[] Items) : BftMessage;

    public sealed record FetchChunk(ulong Index, long Offset, int Length) : BftMessage;

    public sealed record Chunk(ulong Index, long Offset, ReadOnlyMemory<byte> Content) : BftMessage;
}
