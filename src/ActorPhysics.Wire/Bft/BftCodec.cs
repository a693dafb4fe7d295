using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;
using Proto = ActorPhysics.Wire.Protos.Bft;

namespace ActorPhysics.Wire.Bft;

/// <summary>Encodes bft.proto. Decoding gives null for anything malformed, and checks no signature.</summary>
internal static class BftCodec
{
    private const int MaxSignatureBytes = 64;

    public static byte[] Encode(BftMessage message) => (message switch
    {
        BftMessage.Request request => new Proto.Packet { Request = Write(request.Signed) },
        BftMessage.Proposal proposal => new() { Proposal = new() { Vote = Write(proposal.Vote), Block = Write(proposal.Block) } },
        BftMessage.Votes votes => new() { Votes = new() { Items = { votes.Items.Select(Write) } } },
        BftMessage.ViewChange change => new() { ViewChange = new() { Report = Write(change.Report), Lock = Write(change.Lock), Block = Write(change.Block) } },
        BftMessage.NewView start => new() { NewView = Write(start) },
        BftMessage.Status status => new() { Status = Write(status) },
        BftMessage.Fetch fetch => new() { FetchAfter = fetch.After },
        BftMessage.Blocks blocks => new() { Blocks = new() { Items = { blocks.Items.Select(Write) } } },
        BftMessage.FetchChunk fetch => new() { FetchChunk = new() { Index = fetch.Index, Offset = fetch.Offset, Length = fetch.Length } },
        BftMessage.Chunk chunk => new() { Chunk = new() { Index = chunk.Index, Offset = chunk.Offset, Content = Wrap(chunk.Content) } },
        BftMessage.Introduction introduction => new() { Introduction = new() { Binding = Write(introduction.Binding), Nonce = Write(introduction.Nonce) } },
        BftMessage.Testimony testimony => new() { Testimony = new() { Vote = Write(testimony.Vote), Shown = { testimony.Shown.Select(Write) } } },
        _ => throw new ArgumentException($"{message.GetType().Name} has no encoding", nameof(message)),
    }).ToByteArray();

    public static BftMessage? DecodeMessage(ReadOnlySpan<byte> bytes) => Decode<Proto.Packet, BftMessage>(Proto.Packet.Parser, bytes, static packet => packet switch
    {
        { Request: { } request } => new BftMessage.Request(Read(request)),
        { Proposal: { } proposal } => new BftMessage.Proposal(Read(proposal.Vote), Read(proposal.Block)),
        { Votes: { } votes } => new BftMessage.Votes([.. votes.Items.Select(Read)]),
        { ViewChange: { } change } => new BftMessage.ViewChange(Read(change.Report), change.Lock is null ? null : Read(change.Lock), change.Block is null ? null : Read(change.Block)),
        { NewView: { } start } => Read(start),
        { Status: { } status } => Read(status),
        { KindCase: Proto.Packet.KindOneofCase.FetchAfter } => new BftMessage.Fetch(packet.FetchAfter),
        { Blocks: { } blocks } => new BftMessage.Blocks([.. blocks.Items.Select(Read)]),
        { FetchChunk: { Offset: >= 0, Length: > 0 } fetch } => new BftMessage.FetchChunk(fetch.Index, fetch.Offset, fetch.Length),
        { Chunk: { } chunk } => new BftMessage.Chunk(chunk.Index, chunk.Offset, chunk.Content.Memory),
        { Introduction: { } introduction } => new BftMessage.Introduction(Read(introduction.Binding), Digest.Read(introduction.Nonce.Span)),
        { Testimony: { } testimony } => new BftMessage.Testimony(Read(testimony.Vote), [.. testimony.Shown.Select(Read)]),
        _ => null,
    });

    public static byte[] Encode(BftRecord record) => (record switch
    {
        BftRecord.Identity identity => new Proto.JournalRecord { Identity = new() { Domain = Write(identity.Domain), Machine = identity.Machine, PublicKeys = identity.PublicKeys } },
        BftRecord.ViewEntered entered => new() { ViewEntered = entered.View, Complaints = { entered.Complaints.Select(Write) } },
        BftRecord.ViewStarted started => new() { ViewStarted = Write(started.Start) },
        BftRecord.BlockHeld held => new() { Block = Write(held.Block) },
        BftRecord.Prepared prepared => new() { Prepared = Write(prepared.Vote) },
        BftRecord.Locked locked => new() { Locked = Write(locked.Certificate) },
        BftRecord.Committed committed => new() { Committed = Write(committed.Certificate) },
        BftRecord.Checkpointed stable => new() { Checkpoint = Write(stable.Checkpoint) },
        BftRecord.Equivocated equivocated => new() { Equivocation = ToMessage(equivocated.Proof) },
        BftRecord.Standing standing => new() { Standing = new() { Binding = Write(standing.Binding), Confirmed = standing.IsConfirmed, Loss = standing.Loss } },
        BftRecord.Witnessed witnessed => new() { Witnessed = Write(witnessed.Binding) },
        BftRecord.KeyChanged changed => new() { KeyChanged = Write(changed.Proof) },
        BftRecord.Digested digested => new() { Digested = ByteString.CopyFrom(digested.Digest) },
        _ => throw new ArgumentException($"{record.GetType().Name} has no encoding", nameof(record)),
    }).ToByteArray();

    public static BftRecord? DecodeRecord(ReadOnlySpan<byte> bytes) => Decode<Proto.JournalRecord, BftRecord>(Proto.JournalRecord.Parser, bytes, static record => record switch
    {
        { Identity: { } identity } => new BftRecord.Identity(Digest.Read(identity.Domain.Span), identity.Machine, identity.PublicKeys),
        { ViewEntered: > 0 } => new BftRecord.ViewEntered(record.ViewEntered, [.. record.Complaints.Select(Read)]),
        { ViewStarted: { } start } => new BftRecord.ViewStarted(Read(start)),
        { Block: { } block } => new BftRecord.BlockHeld(Read(block)),
        { Prepared: { } vote } => new BftRecord.Prepared(Read(vote)),
        { Locked: { } certificate } => new BftRecord.Locked(Read(certificate)),
        { Committed: { } certificate } => new BftRecord.Committed(Read(certificate)),
        { Checkpoint: { } checkpoint } => new BftRecord.Checkpointed(Read(checkpoint)),
        { Equivocation: { } votes } when FromMessage(votes) is { } proof => new BftRecord.Equivocated(proof),
        { Standing: { } standing } => new BftRecord.Standing(Read(standing.Binding), standing.Confirmed, standing.Loss),
        { Witnessed: { } binding } => new BftRecord.Witnessed(Read(binding)),
        { KeyChanged: { } change } => new BftRecord.KeyChanged(Read(change)),
        { HasDigested: true } => new BftRecord.Digested(record.Digested.ToByteArray()),
        _ => null,
    });

    public static byte[] Encode(QuorumCertificate certificate) => Write(certificate).ToByteArray();

    public static byte[] Encode(ByzantineProof proof)
    {
        Proto.Certificate message = Write(proof.Certificate)!;
        message.KeyChanges.Add(proof.KeyChanges.Select(Write));
        return message.ToByteArray();
    }

    public static ByzantineProof? DecodeProof(ReadOnlySpan<byte> bytes) =>
        Decode(Proto.Certificate.Parser, bytes, static proof => new ByzantineProof(Read(proof), [.. proof.KeyChanges.Select(Read)]));

    public static byte[] Encode(CommittedBlock entry) => Write(entry).ToByteArray();

    public static CommittedBlock? DecodeEntry(ReadOnlySpan<byte> bytes) => Decode<Proto.CommittedBlock, CommittedBlock>(Proto.CommittedBlock.Parser, bytes, Read);

    public static byte[] Encode(SignedReply reply) =>
        new Proto.Reply { Vote = Write(reply.Vote), Results = Wrap(reply.Results), Commit = Write(reply.Commit), KeyChanges = { reply.KeyChanges.Select(Write) } }.ToByteArray();

    public static SignedReply? DecodeReply(ReadOnlySpan<byte> bytes) =>
        Decode(Proto.Reply.Parser, bytes, static reply => new SignedReply(Read(reply.Vote), reply.Results.Memory, Read(reply.Commit)) { KeyChanges = [.. reply.KeyChanges.Select(Read)] });

    public static Proto.Votes ToMessage(Equivocation proof) => new() { Items = { Write(proof.First), Write(proof.Second) } };

    public static Equivocation? FromMessage(Proto.Votes votes) =>
        Convert(votes, static pair => pair.Items is [var first, var second] ? new Equivocation(Read(first), Read(second)) : null);

    public static byte[] EncodeBatch(ulong nonce, IEnumerable<byte[]> operations) => new Proto.Batch { Nonce = nonce, Operations = { operations.Select(each => Wrap(each)) } }.ToByteArray();

    /// <summary>Empty for a key change, and if the batch is malformed.</summary>
    public static List<ReadOnlyMemory<byte>> OperationsOf(SignedRequest request) => request.IsKeyChange ? [] : Slices(request.Body, Proto.Batch.OperationsFieldNumber);

    public static List<ReadOnlyMemory<byte>> ResponsesIn(ReadOnlyMemory<byte> results) => Slices(results, Proto.Results.ResponsesFieldNumber);

    private static List<ReadOnlyMemory<byte>> Slices(ReadOnlyMemory<byte> message, int repeatedField)
    {
        List<ReadOnlyMemory<byte>> slices = [];
        var reader = new ProtoReader(message.Span);
        while (reader.Next(out int field))
        {
            if (field != repeatedField)
            {
                reader.Skip();
            }
            else if (reader.Bytes().Length is var length && !reader.Failed)
            {
                slices.Add(message.Slice(reader.Position - length, length));
            }
        }

        return reader.Failed ? [] : slices;
    }

    private static T? Decode<TMessage, T>(MessageParser<TMessage> parser, ReadOnlySpan<byte> bytes, Func<TMessage, T?> read)
        where TMessage : class, IMessage<TMessage>
        where T : class => GeneratedMessages.TryParse(parser, bytes, out TMessage? message) ? Convert(message, read) : null;

    private static T? Convert<TMessage, T>(TMessage message, Func<TMessage, T?> read)
        where T : class
    {
        try
        {
            return read(message);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static FormatException Malformed() => new("a field is missing or out of range");

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static ByteString Write(Digest digest)
    {
        byte[] bytes = new byte[Digest.Bytes];
        digest.WriteTo(bytes);
        return Wrap(bytes);
    }

    private static Proto.Statement Write(Statement statement) => new() { Kind = (uint)statement.Kind, View = statement.View, Index = statement.Index, Digest = Write(statement.Digest) };

    private static Proto.Vote Write(BftVote vote) =>
        new() { Statement = Write(vote.Statement), Author = vote.Author.Value, Signature = Wrap(vote.Signature) };

    private static Proto.Certificate? Write(QuorumCertificate? certificate) => certificate is null ? null
        : new() { Statement = Write(certificate.Statement), Votes = { certificate.Votes.Select(vote => new Proto.Vote { Author = vote.Author.Value, Signature = Wrap(vote.Signature) }) } };

    private static Proto.Request Write(SignedRequest request) =>
        new() { Client = request.Client, TimeMs = request.Time.UnixMilliseconds, Body = Wrap(request.Body), Signature = Wrap(request.Signature) };

    private static Proto.Block? Write(Block? block) => block is null ? null
        : new() { View = block.View, Index = block.Index, TimeMs = block.Time.UnixMilliseconds, Requests = { block.Requests.Select(Write) } };

    private static Proto.LockReport Write(LockReport report) => new() { Vote = Write(report.Vote), Lock = Write(report.Lock) };

    private static Proto.NewView Write(BftMessage.NewView start) => new() { Vote = Write(start.Vote), Reports = { start.Reports.Select(Write) }, Lock = Write(start.Lock) };

    private static Proto.Checkpoint? Write(StableCheckpoint? checkpoint) => checkpoint is null ? null
        : new() { Length = checkpoint.State.LengthBytes, ContentDigest = Write(checkpoint.State.Content), Certificate = Write(checkpoint.Certificate), KeyChanges = checkpoint.State.KeyChanges };

    private static Proto.CommittedBlock Write(CommittedBlock entry) => new() { Block = Write(entry.Block), Certificate = Write(entry.Certificate) };

    private static Proto.Status Write(BftMessage.Status status) => new()
    {
        StartedView = status.StartedView,
        Committed = status.Committed,
        Trimmed = status.Trimmed,
        Stable = Write(status.Stable),
        AnswersIntroductions = status.AnswersIntroductions,
        Abstains = status.Abstains,
        KeyChanges = status.KeyChanges,
    };

    private static ReadOnlyMemory<byte> ReadSignature(ByteString signature) => signature.Length <= MaxSignatureBytes ? signature.Memory : throw Malformed();

    private static Statement Read(Proto.Statement? statement) => statement is not { Kind: <= byte.MaxValue } ? throw Malformed()
        : new((StatementKind)statement.Kind, statement.View, statement.Index, Digest.Read(statement.Digest.Span));

    private static BftVote Read(Proto.Vote? vote) => vote is null ? throw Malformed()
        : new(Read(vote.Statement), new NodeId(vote.Author), ReadSignature(vote.Signature));

    private static QuorumCertificate Read(Proto.Certificate? certificate)
    {
        Statement statement = Read(certificate?.Statement);
        return certificate!.Votes.Count > Core.Quorums.MemberSet.Capacity ? throw Malformed()
            : new(statement, [.. certificate.Votes.Select(vote => new BftVote(statement, new NodeId(vote.Author), ReadSignature(vote.Signature)))]);
    }

    private static SignedRequest Read(Proto.Request request) => request.Signature.IsEmpty ? throw Malformed()
        : new(request.Client, new LogTime(request.TimeMs), request.Body.Memory, ReadSignature(request.Signature));

    private static Block Read(Proto.Block? block) => block is null ? throw Malformed() : new(block.View, block.Index, new LogTime(block.TimeMs), [.. block.Requests.Select(Read)]);

    private static CommittedBlock Read(Proto.CommittedBlock entry) => new(Read(entry.Block), Read(entry.Certificate));

    private static BftMessage.Status Read(Proto.Status status) => new(status.StartedView, status.Committed, status.Trimmed, status.Stable is null ? null : Read(status.Stable))
    {
        AnswersIntroductions = status.AnswersIntroductions,
        Abstains = status.Abstains,
        KeyChanges = status.KeyChanges,
    };

    private static LockReport Read(Proto.LockReport? report) => new(Read(report?.Vote), Read(report?.Lock));

    private static BftMessage.NewView Read(Proto.NewView start) => new(Read(start.Vote), [.. start.Reports.Select(Read)], start.Lock is null ? null : Read(start.Lock));

    private static StableCheckpoint Read(Proto.Checkpoint checkpoint)
    {
        QuorumCertificate certificate = Read(checkpoint.Certificate);
        return new(new StateSummary(certificate.Statement.View, certificate.Statement.Index, checkpoint.Length, Digest.Read(checkpoint.ContentDigest.Span), checkpoint.KeyChanges), certificate);
    }
}
