using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Bft;

internal interface ISigner
{
    byte[] Sign(ReadOnlySpan<byte> content);
}

internal interface IPublicKey
{
    bool Verify(ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature);
}

/// <summary>The founding public keys. An unknown signer or a malformed signature gives false.</summary>
internal interface IVerifier
{
    bool IsOfMember(NodeId member, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature);

    bool IsOfClient(ulong client, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature);

    /// <summary>Null if the text is not the canonical form of a key, or is a founding member's.</summary>
    IPublicKey? ParseNewKey(string text);
}

/// <summary>The members of a Byzantine group, and every check that needs only their public keys. Immutable.</summary>
/// <param name="domain">Binds signatures to the cluster, the group and its founding keys.</param>
internal sealed class BftGroup(GroupId id, Digest domain, ImmutableArray<NodeId> members, IVerifier keys)
{
    public const int MinMembers = 4;
    public const ulong FirstView = 1;

    public GroupId Id => id;

    public Digest Domain => domain;

    public ImmutableArray<NodeId> Members => members;

    public QuorumSystem Quorums { get; } = QuorumSystem.Create(
        new ByzantineRule([.. members.Select(member => new ReplicaId(member.Value))], FaultsAmong(members.Length)), new Byzantine(FaultsAmong(members.Length)));

    public int Faults => FaultsAmong(members.Length);

    public int QuorumSize => Quorums.Missing(MemberSet.Empty, QuorumPhase.Commit);

    /// <summary>The fewest members that include an honest one.</summary>
    public int WeakQuorumSize => Faults + 1;

    /// <summary>The blocks with the known key changes, oldest first.</summary>
    public IEnumerable<CommittedBlock> Changes => Replacements.Select(each => each.Proof);

    public int ChangeCount => Replacements.Length;

    /// <summary>The index of the last known key change; 0 if there is none.</summary>
    public ulong LastChange => Replacements is [.., var last] ? last.Index : 0;

    private ImmutableArray<Replacement> Replacements { get; init; } = [];

    public static int FaultsAmong(int members) => (members - 1) / 3;

    public NodeId LeaderOf(ulong view) => members[(int)((view - FirstView) % (ulong)members.Length)];

    public Coordinate CoordinateOf(ulong view, ulong index) => new(id, ConfigEpoch.Founding, new LeaderEpoch(view), new LogIndex(index));

    /// <summary>The index of the change that gave a member its key; 0 for a founding key.</summary>
    public ulong LastChangeOf(NodeId member) => Replacements.LastOrDefault(each => each.Change.Member == member)?.Index ?? 0;

    public int ChangesThrough(ulong index) => Replacements.Count(each => each.Index <= index);

    /// <summary>The group as it was known after its first changes.</summary>
    public BftGroup After(int changes) => new(id, domain, members, keys) { Replacements = Replacements[..changes] };

    /// <summary>The group after the next key change; this one if the entry proves none.</summary>
    public BftGroup With(CommittedBlock entry) => KeyChange.In(entry.Block) is { } change && entry.Block.Index > LastChange && IsValid(change) && IsValid(entry)
        ? new(id, domain, members, keys) { Replacements = Replacements.Add(new Replacement(change, entry, keys.ParseNewKey(change.PublicKey)!)) }
        : this;

    public BftGroup With(IEnumerable<CommittedBlock> entries) => entries.Aggregate(this, (group, entry) => group.With(entry));

    /// <summary>What a member signs to approve a change. It names the key that goes, so it cannot undo a later change.</summary>
    public Statement ApprovalOf(NodeId member, string publicKey) => new(StatementKind.Approval, LastChangeOf(member), member.Value, Digest.Of(Encoding.UTF8.GetBytes(publicKey)));

    /// <summary>Whether the text is a key that no member has or had.</summary>
    public bool IsUnused(string publicKey) => !Replacements.Any(each => each.Change.PublicKey == publicKey) && keys.ParseNewKey(publicKey) is not null;

    public BftVote Sign(Statement statement, NodeId author, ISigner key) => new(statement, author, key.Sign(ContentOf(statement)));

    public SignedRequest SignRequest(ulong client, LogTime time, ReadOnlyMemory<byte> body, ISigner key) =>
        new(client, time, body, key.Sign(ContentOf(SignedRequest.StatementOf(time, body.Span))));

    /// <summary>A vote on the log needs the key that its author had at that index. Any other needs the latest known key.</summary>
    public bool IsValid(BftVote vote)
    {
        bool isOnLog = vote.Statement.Kind is StatementKind.Prepare or StatementKind.Commit or StatementKind.Checkpoint;
        IPublicKey? replaced = Replacements.LastOrDefault(each => each.Change.Member == vote.Author && (!isOnLog || each.Index < vote.Statement.Index))?.Key;
        return replaced?.Verify(ContentOf(vote.Statement), vote.Signature.Span) ?? keys.IsOfMember(vote.Author, ContentOf(vote.Statement), vote.Signature.Span);
    }

    public bool IsValid(SignedRequest request) =>
        request.IsKeyChange ? KeyChange.In(request) is { } change && IsValid(change) : keys.IsOfClient(request.Client, ContentOf(request.Statement), request.Signature.Span);

    /// <summary>Whether it may be the next change.</summary>
    public bool IsValid(KeyChange change)
    {
        Statement approval = ApprovalOf(change.Member, change.PublicKey);
        return change.Number == (ulong)ChangeCount + 1 && members.Contains(change.Member)
            && IsValid(new QuorumCertificate(
                approval, [.. change.Approvals.Select(each => new BftVote(approval, each.Author, each.Signature))]),
                StatementKind.Approval)
            && IsUnused(change.PublicKey);
    }

    /// <param name="isKnownValid">Spares the check of a signature.</param>
    public bool IsValid(QuorumCertificate certificate, StatementKind kind, Predicate<BftVote>? isKnownValid = null) =>
        certificate.Statement.Kind == kind && IsQuorum(certificate.Votes)
        && certificate.Votes.All(vote => vote.Statement == certificate.Statement && (isKnownValid?.Invoke(vote) == true || IsValid(vote)));

    public bool IsValid(CommittedBlock entry) => entry.Block.IsNamedBy(entry.Certificate.Statement) && IsValid(entry.Certificate, StatementKind.Commit);

    public bool IsValid(StableCheckpoint checkpoint) =>
        checkpoint.State.KeyChanges == ChangesThrough(checkpoint.State.Index)
        && checkpoint.Certificate.Statement == checkpoint.State.Statement && IsValid(checkpoint.Certificate, StatementKind.Checkpoint);

    public bool IsValid(Equivocation proof) =>
        proof is ({ Statement: { Kind: StatementKind.Prepare or StatementKind.Commit } first }, { Statement: var second })
        && proof.First.Author == proof.Second.Author && first != second && first == second with { Digest = first.Digest } && IsValid(proof.First) && IsValid(proof.Second);

    /// <summary>Whether the proof is against a member's latest key.</summary>
    public bool Accuses(Equivocation proof) => proof.First.Statement.Index > LastChangeOf(proof.First.Author) && IsValid(proof);

    public bool IsValid(LockReport report, ulong view) => report.Vote.Statement == report.Lock.QuotedIn(StatementKind.ViewChange, view) && IsValid(report.Vote);

    public bool IsValid(BftMessage.NewView start) =>
        start.Vote.Author == LeaderOf(start.View) && start.Vote.Statement == start.Floor.QuotedIn(StatementKind.NewView, start.View) && IsValid(start.Vote)
        && IsQuorum([.. start.Reports.Select(report => report.Vote)])
        && start.Reports.All(report => !report.Lock.Outranks(start.Floor) && IsValid(report, start.View))
        && (start.Lock is null || IsValid(start.Lock, StatementKind.Prepare));

    private bool IsQuorum(BftVote[] votes) => votes.Length >= QuorumSize && votes.DistinctBy(vote => vote.Author).Count() == votes.Length;

    private byte[] ContentOf(Statement statement)
    {
        byte[] content = new byte[(2 * Digest.Bytes) + (2 * sizeof(ulong)) + 1];
        domain.WriteTo(content);
        statement.Digest.WriteTo(content.AsSpan(Digest.Bytes));
        Span<byte> numbers = content.AsSpan(2 * Digest.Bytes);
        BinaryPrimitives.WriteUInt64BigEndian(numbers, statement.View);
        BinaryPrimitives.WriteUInt64BigEndian(numbers[sizeof(ulong)..], statement.Index);
        numbers[^1] = (byte)statement.Kind;
        return content;
    }

    private sealed record Replacement(KeyChange Change, CommittedBlock Proof, IPublicKey Key)
    {
        public ulong Index => Proof.Block.Index;
    }
}
