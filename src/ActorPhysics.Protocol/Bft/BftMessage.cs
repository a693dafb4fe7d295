namespace ActorPhysics.Protocol.Bft;

/// <summary>A member's signed word on its lock when it entered a view.</summary>
/// <param name="Lock"><c>default</c> if it had none.</param>
internal sealed record LockReport(Vote Vote, Statement Lock);

/// <summary>What members send each other. Any message may be lost, repeated or made up.</summary>
internal abstract record BftMessage
{
    private BftMessage()
    {
    }

    /// <summary>From a client, or forwarded by a member.</summary>
    public sealed record Request(SignedRequest Signed) : BftMessage;

    /// <param name="Vote">The leader's prepare vote.</param>
    public sealed record Proposal(Vote Vote, Block Block) : BftMessage;

    /// <summary>Prepare, commit and checkpoint votes and complaints, of any author.</summary>
    public sealed record Votes(Vote[] Items) : BftMessage
    {
        public const int MaxItems = 8;
    }

    /// <param name="Block">The locked block, unless the sender has committed its index.</param>
    public sealed record ViewChange(LockReport Report, QuorumCertificate? Lock, Block? Block) : BftMessage;

    /// <param name="Lock">The highest of the reported locks.</param>
    public sealed record NewView(Vote Vote, LockReport[] Reports, QuorumCertificate? Lock) : BftMessage
    {
        public ulong View => Vote.Statement.View;

        public Statement Floor => Lock?.Statement ?? default;
    }

    /// <summary>The heartbeat. Its numbers are unsigned hints.</summary>
    public sealed record Status(ulong StartedView, ulong Committed, ulong Trimmed, StableCheckpoint? Stable) : BftMessage;

    public sealed record Fetch(ulong After) : BftMessage;

    public sealed record Blocks(CommittedBlock[] Items) : BftMessage;

    public sealed record FetchChunk(ulong Index, long Offset, int Length) : BftMessage;

    public sealed record Chunk(ulong Index, long Offset, ReadOnlyMemory<byte> Content) : BftMessage;
}
