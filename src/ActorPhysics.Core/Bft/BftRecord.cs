namespace ActorPhysics.Core.Bft;

/// <summary>What a member writes to its journal.</summary>
internal abstract record BftRecord
{
    private BftRecord()
    {
    }

    /// <summary>Written at the first start. It is repeated before a trim, followed by all that must outlive the trim.</summary>
    /// <param name="PublicKeys">The text of the public keys file.</param>
    public sealed record Identity(Digest Domain, string Machine, string PublicKeys) : BftRecord;

    /// <param name="Complaints">Those that ended the view before. Empty once the view has started.</param>
    public sealed record ViewEntered(ulong View, BftVote[] Complaints) : BftRecord;

    public sealed record ViewStarted(BftMessage.NewView Start) : BftRecord;

    /// <summary>Precedes the records that name the block.</summary>
    public sealed record BlockHeld(Block Block) : BftRecord;

    public sealed record Prepared(BftVote Vote) : BftRecord;

    public sealed record Locked(QuorumCertificate Certificate) : BftRecord;

    public sealed record Committed(QuorumCertificate Certificate) : BftRecord;

    public sealed record Checkpointed(StableCheckpoint Checkpoint) : BftRecord;

    public sealed record Equivocated(Equivocation Proof) : BftRecord;

    /// <summary>Whether this journal may vote with the member's key. The last one holds.</summary>
    /// <param name="Binding">Signs a random id of this journal.</param>
    /// <param name="IsConfirmed">A quorum has stored the binding.</param>
    /// <param name="Loss">How the member knows that it has forgotten promises; empty if it has not.</param>
    public sealed record Standing(BftVote Binding, bool IsConfirmed, string Loss) : BftRecord;

    /// <summary>The first binding that this member saw of a peer's key.</summary>
    public sealed record Witnessed(BftVote Binding) : BftRecord;

    /// <summary>What a block resulted in at this member. Only its own replay reads it.</summary>
    public sealed record Digested(byte[] Digest) : BftRecord;

    public sealed record KeyChanged(CommittedBlock Proof) : BftRecord;
}
