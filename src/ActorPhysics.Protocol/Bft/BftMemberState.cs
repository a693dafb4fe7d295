using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Bft;

/// <summary>A member's durable state and its effects. The state changes by records, in the same way when it runs and when it recovers.</summary>
internal sealed class BftMemberState(BftGroup group, NodeId self, ISigner key, BftOptions options, BftRecord.Identity identity)
{
    private readonly List<CommittedBlock> _log = [];

    // Stored and not committed: the newest block, the prepared one and the locked one.
    private readonly List<Block> _held = [];
    private BftRecord.Standing? _standing;
    private bool _hasRun;
    private ulong _voidView;

    /// <summary>With the key changes that this member knows. They may be ahead of its log.</summary>
    public BftGroup Group { get; private set; } = group;

    /// <summary>Random bits, new at each start.</summary>
    public ulong Entropy { get; init; }

    /// <summary>Is told whose key has changed.</summary>
    public Action<NodeId>? OnKeyChanged { get; set; }

    /// <summary>Valid after <see cref="Open"/>, like the properties that depend on it.</summary>
    public BftRecord.Standing Standing => _standing!;

    /// <summary>The peers' bindings.</summary>
    public SortedDictionary<NodeId, BftVote> Bindings { get; } = [];

    /// <summary>Whether the group has this member's signing key as its latest.</summary>
    public bool HasCurrentKey { get; private set; }

    /// <summary>A barred member signs nothing. It still follows the log.</summary>
    public bool IsBarred => !HasCurrentKey || Standing.Loss.Length > 0;

    /// <summary>Enough peers have answered since this start, and shown nothing that it has forgotten.</summary>
    public bool IsAdmitted { get; set; }

    public bool MayVote => IsAdmitted && !IsBarred;

    public NodeId Self => self;

    public BftOptions Options => options;

    public BftRecord.Identity Identity => identity;

    public Queue<BftEffect> Effects { get; } = new();

    public ulong View { get; private set; } = BftGroup.FirstView;

    /// <summary>The complaints by which this member last left a view.</summary>
    public BftVote[] Complaints { get; private set; } = [];

    /// <summary>Of the last view that started here; null for the first view.</summary>
    public BftMessage.NewView? Start { get; private set; }

    public ulong StartedView => Start?.View ?? BftGroup.FirstView;

    public bool IsViewStarted => StartedView == View;

    /// <summary>The start of this view rests on a key that has been replaced since, so it allows no vote.</summary>
    public bool IsViewVoid => _voidView == View;

    public NodeId Leader => Group.LeaderOf(View);

    /// <summary>The last prepare vote. Invariant: each outranks the one before.</summary>
    public BftVote? Prepared { get; private set; }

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

    public BftVote Sign(Statement statement) => Group.Sign(statement, self, key);

    /// <summary>An ECDSA signature is random too, so either source is enough.</summary>
    public Digest NewNonce() => Digest.Of([Entropy], [Digest.Of(Sign(default).Signature.Span)]);

    /// <summary>Ends the replay, and checks what is stored against the latest keys. A new journal or key gets a binding.</summary>
    /// <param name="loss">How the host knows that records are lost.</param>
    public void Open(string? loss = null)
    {
        HasCurrentKey = Group.IsValid(Sign(default));
        _voidView = Start is null || Group.IsValid(Start) ? 0 : Start.View;
        foreach (NodeId member in Group.Members.Where(member => Group.LastChangeOf(member) > 0))
        {
            if (Bindings.TryGetValue(member, out BftVote? binding) && !Group.IsValid(binding))
            {
                Bindings.Remove(member);
            }

            if (Equivocations.TryGetValue(member, out Equivocation? proof) && !Group.Accuses(proof))
            {
                Equivocations.Remove(member);
            }
        }

        bool isUnbound = _standing is null || (HasCurrentKey && !Group.IsValid(_standing.Binding));
        if (isUnbound || loss is not null)
        {
            // A journal of release 0.2.0 has no binding, and its peers may not be able to confirm one yet.
            bool isFounder = Group.LastChangeOf(self) == 0, isUpgraded = isFounder && _standing is null && _hasRun;

            // A new key may find the losses of the key before it. Its peers know whether it has been used.
            bool isLost = loss is not null && (isFounder || !isUnbound);
            IsAdmitted = false;
            Store(new BftRecord.Standing(Sign(new Statement(StatementKind.Binding, 0, 0, NewNonce())), isUpgraded, isLost ? loss! : ""));
        }
    }

    /// <summary>Adopts the entry's key change, if it proves the next one.</summary>
    public void Learn(CommittedBlock entry)
    {
        if (Group.With(entry) != Group)
        {
            Store(new BftRecord.KeyChanged(entry));
            Open();
            OnKeyChanged?.Invoke(KeyChange.In(entry.Block)!.Member);
        }
    }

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
            new BftRecord.ViewEntered(View, IsViewStarted ? [] : Complaints),
            Start is null ? null : new BftRecord.ViewStarted(Start),
            Prepared is null ? null : new BftRecord.Prepared(Prepared),
            Lock is null ? null : new BftRecord.Locked(Lock),
            .. Equivocations.Values.Select(proof => new BftRecord.Equivocated(proof)),
            Standing,
            .. Bindings.Values.Select(binding => new BftRecord.Witnessed(binding)),
            .. Group.Changes.Select(proof => new BftRecord.KeyChanged(proof)),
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
            case BftRecord.Identity:
                _hasRun = true;
                break;
            case BftRecord.Standing standing:
                _standing = standing;
                break;
            case BftRecord.Witnessed witnessed:
                Bindings[witnessed.Binding.Author] = witnessed.Binding;
                break;
            case BftRecord.KeyChanged changed:
                Group = Group.With(changed.Proof);
                break;
            case BftRecord.ViewEntered entered:
                (View, Complaints) = (entered.View, entered.Complaints);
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
