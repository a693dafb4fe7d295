using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Bft;

/// <summary>The numbers are signed and stored.</summary>
internal enum StatementKind : byte
{
    None = 0,
    Request = 1,
    Prepare = 2,
    Commit = 3,
    Reply = 4,
    Complaint = 5,
    ViewChange = 6,
    NewView = 7,
    Checkpoint = 8,
    Binding = 9,
    Testimony = 10,
    Approval = 11,
    Backup = 12,
}

/// <summary>What a signature covers, besides the group's domain.</summary>
internal readonly record struct Statement(StatementKind Kind, ulong View, ulong Index, Digest Digest)
{
    public bool Outranks(Statement other) => (Index, View).CompareTo((other.Index, other.View)) > 0;

    /// <summary>A statement that quotes this one, as a view change quotes a lock.</summary>
    public Statement QuotedIn(StatementKind kind, ulong view) => new(kind, view, Index, Digest.Of([(ulong)Kind, View], [Digest]));
}

/// <summary>A signed statement. Like the other types here it is only a claim until <see cref="BftGroup"/> has checked it.</summary>
internal sealed record BftVote(Statement Statement, NodeId Author, ReadOnlyMemory<byte> Signature);

internal sealed record QuorumCertificate(Statement Statement, BftVote[] Votes);

/// <summary>Two votes that no honest member would both sign.</summary>
internal sealed record Equivocation(BftVote First, BftVote Second);

/// <summary>A client's batch of operations. The protocol does not look into the body.</summary>
/// <param name="client">The fingerprint of the client's key.</param>
internal sealed class SignedRequest(ulong client, LogTime time, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> signature)
{
    public const int OverheadBytes = 128;

    public ulong Client => client;

    public LogTime Time => time;

    public ReadOnlyMemory<byte> Body => body;

    public ReadOnlyMemory<byte> Signature => signature;

    public bool IsKeyChange => client == KeyChange.NoClient;

    public int SizeBytes => body.Length + OverheadBytes;

    public Statement Statement { get; } = StatementOf(time, body.Span);

    public Digest Digest => field != default ? field : field = Digest.Of([client, time.UnixMilliseconds], [Statement.Digest, Digest.Of(signature.Span)]);

    public static Statement StatementOf(LogTime time, ReadOnlySpan<byte> body) => new(StatementKind.Request, View: 0, time.UnixMilliseconds, Digest.Of(body));
}

/// <summary>One entry of the log.</summary>
/// <param name="view">The view of its first proposal. A later view may commit it.</param>
internal sealed class Block(ulong view, ulong index, LogTime time, SignedRequest[] requests)
{
    // With a certificate of a small group.
    private const int OverheadBytes = 512;

    public ulong View => view;

    public ulong Index => index;

    public LogTime Time => time;

    public SignedRequest[] Requests => requests;

    public long SizeBytes { get; } = OverheadBytes + requests.Sum(request => (long)request.SizeBytes);

    public Digest Digest => field != default ? field : field = Digest.Of([view, index, time.UnixMilliseconds], [.. requests.Select(request => request.Digest)]);

    public bool IsNamedBy(Statement statement) => statement.Index == index && statement.Digest == Digest;
}

internal sealed record CommittedBlock(Block Block, QuorumCertificate Certificate);

/// <summary>Identifies the snapshot taken after a block.</summary>
/// <param name="KeyChanges">How many the blocks so far hold. A member that skips those blocks must know the changes.</param>
internal sealed record StateSummary(ulong View, ulong Index, long LengthBytes, Digest Content, int KeyChanges = 0)
{
    public Statement Statement => new(StatementKind.Checkpoint, View, Index, Digest.Of(KeyChanges == 0 ? [(ulong)LengthBytes] : [(ulong)LengthBytes, (ulong)KeyChanges], [Content]));
}

internal sealed record StableCheckpoint(StateSummary State, QuorumCertificate Certificate);
