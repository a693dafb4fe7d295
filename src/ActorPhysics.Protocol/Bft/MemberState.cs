using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Bft;

/// <summary>A member's durable state and its effects. The state changes by records, in the same way when it runs and when it recovers.</summary>
internal sealed class MemberState(BftGroup group, NodeId self, ISigner key, BftOptions options, BftRecord.Identity identity)
{
    private readonly List<CommittedBlock> _log = [];

    // Stored and not committed: the newest block, the prepared one and the locked one.
    private readonly List<Block> _held = [];

    public BftGroup Group => group;

    public NodeId Self => self;

    public BftOptions Options => options;

    public BftRecord.Identity Identity => identity;

    public Queue<BftEffect> Effects { get; } = new();

    public ulong View { get; private set; } = BftGroup.FirstView;

    /// <summary>Of the last view that started here; null for the first view.</summary>
    public BftMessage.NewView? Start { get; private set; }

    public ulong StartedView => Start?.View ?? BftGroup.FirstView;

    public bool IsViewStarted => StartedView == View;

    public NodeId Leader => group.LeaderOf(View);

    /// <summary>The last prepare vote. Invariant: each outranks the one before.</summary>
    public Vote? Prepared { get; private set; }

    /// <summary>The prepare certificate behind the last commit vote. Invariant: each outranks the one before.</summary>
    public QuorumCertificate? Lock { get; private set; }

    public StableCheckpoint? Stable { get; private set; }

    public ulong StableIndex => Stable?.State.Index ?? 0;

    public SortedDictionary<NodeId, Equivocation> Equivocations { get; } = [];

    public ulong Trimmed { get; private set; }

    public ulong Committed => Trimmed + (ulong)_log.Count;

    public ulong Next => Committed + 1;

    public IEnumerable<CommittedBlock> After(ulong index) => index < Trimmed || index >= Committed ? [] : _log.Skip((int)(index - Trimmed));

    public Block? Find(Statement statement) => _held.Find(block => block.IsNamedBy(statement));

    public Vote Sign(Statement statement) => group.Sign(statement, self, key);

    public void Send(BftMessage message, NodeId to = default) => Effects.Enqueue(new BftEffect.Send(message, to));

    public void Store(BftRecord record)
    {
        Replay(record);

        // A commit follows from the locks of a quorum, so its record can wait for the next write.
        Effects.Enqueue(new BftEffect.Store(record, IsUrgent: record is not BftRecord.Committed));
    }

    public void Hold(Block block)
    {
        if (!_held.Exists(held => held.Digest == block.Digest))
        {
            Store(new BftRecord.BlockHeld(block));
        }
    }

    /// <summary>Adopts a checkpoint whose snapshot is durable here, and trims the journal.</summary>
    public void Stabilize(StableCheckpoint checkpoint)
    {
        BftRecord?[] kept =
        [
            identity,
            new BftRecord.Checkpointed(checkpoint),
            new BftRecord.ViewEntered(View),
            Start is null ? null : new BftRecord.ViewStarted(Start),
            Prepared is null ? null : new BftRecord.Prepared(Prepared),
            Lock is null ? null : new BftRecord.Locked(Lock),
            .. Equivocations.Values.Select(proof => new BftRecord.Equivocated(proof)),
        ];
        foreach (BftRecord record in kept.OfType<BftRecord>())
        {
            Store(record);
        }

        Effects.Enqueue(new BftEffect.Trim(checkpoint.State.Index));
    }

    public void Replay(BftRecord record)
    {
        switch (record)
        {
            case BftRecord.ViewEntered entered:
                View = entered.View;
                break;
            case BftRecord.ViewStarted started:
                (Start, View) = (started.Start, Math.Max(View, started.Start.View));
                break;
            case BftRecord.BlockHeld held when held.Block.Index > Committed:
                _held.RemoveAll(block => block.Digest == held.Block.Digest || (block.Digest != Prepared?.Statement.Digest && block.Digest != Lock?.Statement.Digest));
                _held.Add(held.Block);
                break;
            case BftRecord.Prepared prepared:
                Prepared = prepared.Vote;
                break;
            case BftRecord.Locked locked:
                Lock = locked.Certificate;
                break;
            case BftRecord.Committed { Certificate: var certificate } when certificate.Statement.Index == Next && Find(certificate.Statement) is { } block:
                _log.Add(new CommittedBlock(block, certificate));
                _held.RemoveAll(held => held.Index <= Committed);
                break;
            case BftRecord.Checkpointed { Checkpoint: var checkpoint }:
                // Memory keeps one more interval than the journal, so that a member slightly behind needs no snapshot.
                ulong through = checkpoint.State.Index > Committed ? checkpoint.State.Index : StableIndex;
                _log.RemoveAll(entry => entry.Block.Index <= through);
                (Trimmed, Stable) = (through, checkpoint);
                break;
            case BftRecord.Equivocated { Proof: var proof }:
                Equivocations[proof.First.Author] = proof;
                break;
            default:
                break;
        }
    }
}
