using System.Buffers.Binary;
using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Bft;

internal interface ISigner
{
    byte[] Sign(ReadOnlySpan<byte> content);
}

/// <summary>The public keys. An unknown signer or a malformed signature gives false.</summary>
internal interface IVerifier
{
    bool IsOfMember(NodeId member, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature);

    bool IsOfClient(ulong client, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature);
}

/// <summary>The members of a Byzantine group, and every check that needs only their public keys.</summary>
/// <param name="domain">Binds signatures to the cluster, the group and its members' keys.</param>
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

    public static int FaultsAmong(int members) => (members - 1) / 3;

    public NodeId LeaderOf(ulong view) => members[(int)((view - FirstView) % (ulong)members.Length)];

    public Coordinate CoordinateOf(ulong view, ulong index) => new(id, ConfigEpoch.Founding, new LeaderEpoch(view), new LogIndex(index));

    public Vote Sign(Statement statement, NodeId author, ISigner key) => new(statement, author, key.Sign(ContentOf(statement)));

    public SignedRequest SignRequest(ulong client, LogTime time, ReadOnlyMemory<byte> body, ISigner key) =>
        new(client, time, body, key.Sign(ContentOf(SignedRequest.StatementOf(time, body.Span))));

    public bool IsValid(Vote vote) => keys.IsOfMember(vote.Author, ContentOf(vote.Statement), vote.Signature.Span);

    public bool IsValid(SignedRequest request) => keys.IsOfClient(request.Client, ContentOf(request.Statement), request.Signature.Span);

    /// <param name="isKnownValid">Spares the check of a signature.</param>
    public bool IsValid(QuorumCertificate certificate, StatementKind kind, Predicate<Vote>? isKnownValid = null) =>
        certificate.Statement.Kind == kind && IsQuorum(certificate.Votes)
        && certificate.Votes.All(vote => vote.Statement == certificate.Statement && (isKnownValid?.Invoke(vote) == true || IsValid(vote)));

    public bool IsValid(CommittedBlock entry) => entry.Block.IsNamedBy(entry.Certificate.Statement) && IsValid(entry.Certificate, StatementKind.Commit);

    public bool IsValid(StableCheckpoint checkpoint) => checkpoint.Certificate.Statement == checkpoint.State.Statement && IsValid(checkpoint.Certificate, StatementKind.Checkpoint);

    public bool IsValid(Equivocation proof) =>
        proof is ({ Statement: { Kind: StatementKind.Prepare or StatementKind.Commit } first }, { Statement: var second })
        && proof.First.Author == proof.Second.Author && first != second && first == second with { Digest = first.Digest } && IsValid(proof.First) && IsValid(proof.Second);

    public bool IsValid(LockReport report, ulong view) => report.Vote.Statement == report.Lock.QuotedIn(StatementKind.ViewChange, view) && IsValid(report.Vote);

    public bool IsValid(BftMessage.NewView start) =>
        start.Vote.Author == LeaderOf(start.View) && start.Vote.Statement == start.Floor.QuotedIn(StatementKind.NewView, start.View) && IsValid(start.Vote)
        && IsQuorum([.. start.Reports.Select(report => report.Vote)])
        && start.Reports.All(report => !report.Lock.Outranks(start.Floor) && IsValid(report, start.View))
        && (start.Lock is null || IsValid(start.Lock, StatementKind.Prepare));

    private bool IsQuorum(Vote[] votes) => votes.Length >= QuorumSize && votes.DistinctBy(vote => vote.Author).Count() == votes.Length;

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
}
