using System.Collections.Immutable;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Nodes.Upgrade;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;
using Akka.Actor;
using Akka.Serialization;
using Google.Protobuf;

namespace ActorPhysics.Akka.Messages;

/// <summary>
/// Protocol Buffers for everything of this library that leaves a process or enters the journal. The manifest names the message and its version; no type
/// name travels, and nothing is read that is not listed here. Only the result in a <see cref="CertifiedReply"/> goes through the serializer that
/// the application has bound to it, as it does when it travels alone.
/// </summary>
internal sealed class PhysicsSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>Part of the journal's format: never to be changed.</summary>
    internal const int Id = 4711;

    private const string CertifiedManifest = "certified.1";

    public override int Identifier => Id;

    public override string Manifest(object o) => ManifestOf(o);

    public override byte[] ToBinary(object obj) => obj is CertifiedReply certified ? Encode(certified.Reply).ToByteArray() : Serialize(obj);

    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest == CertifiedManifest ? Read(Protos.CertifiedReply.Parser, bytes, CertifiedReplyOf) : Deserialize(bytes, manifest);

    internal static string ManifestOf(object o) => o switch
    {
        LineParcel => "line.1",
        PeerBatch => "peer.1",
        NodeRequest => "request.1",
        NodeResponse => "response.1",
        RequestBatch => "requests.1",
        ResponseBatch => "responses.1",
        StrongWrite => "write.1",
        WeakWrite => "weak-write.1",
        AskFate => "ask-fate.1",
        GroupRead => "read.1",
        GroupOrder => "order.1",
        OutboxRead => "read-outbox.1",
        SpaceOperation => "space.1",
        OperationReply => "reply.1",
        CertifiedReply => CertifiedManifest,
        AskReplica => "ask-replica.1",
        ReplicaPicture => "replica.1",
        AskReplicas => "ask-replicas.1",
        ReplicaPictures => "replicas.1",
        IncarnationBegan => "begin.1",
        RecordsAppended => "append.1",
        RecordsDiscarded => "discard.1",
        PageWritten => "page.1",
        RegistryChanged => "registry.1",
        ClientAddress => "client-address.1",
        StoredManifest => "node.1",
        SnapshotPart => "part.1",
        SnapshotCatalogue => "catalogue.1",
        _ => throw new ArgumentException($"{o.GetType().Name} is not an ActorPhysics message", nameof(o)),
    };

    internal static byte[] Serialize(object obj) => obj is ReplicaEvent recorded ? StreamEventFormat.Encode(recorded) : MessageOf(obj).ToByteArray();

    private static IMessage MessageOf(object obj) => obj switch
    {
        PeerBatch batch => Encode(batch),
        LineParcel line => Encode(line),
        NodeRequest request => Encode(request),
        NodeResponse response => new Protos.NodeResponse { Response = Wrap(response.Response), Proof = Wrap(response.Proof), TakesBatches = response.TakesBatches },
        RequestBatch batch => Encode(batch),
        ResponseBatch batch => Encode(batch),
        GroupOperation operation => Encode(operation),
        SpaceOperation space => Encode(space),
        OperationReply reply => Encode(reply),
        AskReplica ask => new Protos.AskReplica { Group = ask.Group.Value },
        ReplicaPicture picture => Encode(picture),
        AskReplicas => new Protos.AskReplicas(),
        ReplicaPictures pictures => new Protos.ReplicaPictures { Replicas = { pictures.Replicas.Select(Encode) } },
        PageWritten page => Encode(page),
        RegistryChanged change => new Protos.RegistryChange { Items = Wrap(change.Items), ReplacesAll = change.ReplacesAll },
        ClientAddress own => new Protos.ClientAddress { Address = own.Address, WantsReply = own.WantsReply, LinkRun = own.LinkRun.Value },
        StoredManifest stored => new Protos.NodeManifest { Content = Wrap(stored.Bytes) },
        SnapshotPart part => new Protos.SnapshotPart { Content = Wrap(part.Content) },
        SnapshotCatalogue catalogue => catalogue.Encode(),
        _ => throw new ArgumentException($"{obj.GetType().Name} is not an ActorPhysics message", nameof(obj)),
    };

    internal static object Deserialize(byte[] bytes, string manifest) => manifest switch
    {
        "line.1" => Read(Protos.LineParcel.Parser, bytes, static line => new LineParcel(
            new NodeId(line.FromNode), new GroupId(line.Group), line.Body.Memory, line.HasLoadDelayMs ? TimeSpan.FromMilliseconds(line.LoadDelayMs) : null, line.TakesBatches, line.TakesCalls)),
        "peer.1" => ReadPeerBatch(bytes),
        "request.1" => Read(Protos.NodeRequest.Parser, bytes, static request =>
            new NodeRequest(new NodeId(request.FromNode), new GroupId(request.Group), request.Request.Memory, request.Cluster) { FormerAddresses = [.. request.FormerAddresses] }),
        "response.1" => Read(Protos.NodeResponse.Parser, bytes, static response => new NodeResponse(response.Response.Memory, response.Proof.Memory, response.TakesBatches)),
        "requests.1" => Read(Protos.RequestBatch.Parser, bytes, static batch =>
            new RequestBatch(new GroupId(batch.Group), [.. batch.Requests.Select(request => request.Memory)], batch.Cluster)),
        "responses.1" => Read(Protos.ResponseBatch.Parser, bytes, ResponsesOf),
        "write.1" => Read(Protos.GroupOperation.Parser, bytes, WriteOf),
        "weak-write.1" => Read(Protos.GroupOperation.Parser, bytes, WeakWriteOf),
        "ask-fate.1" => Read(Protos.GroupOperation.Parser, bytes, AskFateOf),
        "read.1" => Read(Protos.GroupOperation.Parser, bytes, ReadOf),
        "order.1" => Read(Protos.GroupOperation.Parser, bytes, OrderOf),
        "read-outbox.1" => Read(Protos.GroupOperation.Parser, bytes, static read => new OutboxRead(read.Payload.Memory, PatienceOf(read))),
        "space.1" => Read(Protos.SpaceOperation.Parser, bytes, SpaceOperationOf),
        "reply.1" => Read(Protos.OperationReply.Parser, bytes, ReplyOf),
        "ask-replica.1" => Read(Protos.AskReplica.Parser, bytes, static ask => new AskReplica(new GroupId(ask.Group))),
        "replica.1" => Read(Protos.ReplicaPicture.Parser, bytes, PictureOf),
        "ask-replicas.1" => new AskReplicas(),
        "replicas.1" => Read(Protos.ReplicaPictures.Parser, bytes, static pictures => new ReplicaPictures([.. pictures.Replicas.Select(PictureOf)])),
        "begin.1" or "append.1" or "discard.1" => StreamEventFormat.Decode(bytes, manifest),
        "page.1" => Read(Protos.HostingPage.Parser, bytes, PageOf),
        "registry.1" => Read(Protos.RegistryChange.Parser, bytes, static change => new RegistryChanged(change.Items.Memory, change.ReplacesAll)),
        "client-address.1" => Read(Protos.ClientAddress.Parser, bytes, static own => new ClientAddress(own.Address, own.WantsReply, new(own.LinkRun))),
        "node.1" => Read(Protos.NodeManifest.Parser, bytes, static stored => new StoredManifest(stored.Content.Memory)),
        "part.1" => Read(Protos.SnapshotPart.Parser, bytes, static part => new SnapshotPart(part.Content.Memory)),
        "catalogue.1" => Read(Protos.SnapshotCatalogue.Parser, bytes, SnapshotCatalogue.Of),
        _ => throw new System.Runtime.Serialization.SerializationException($"'{manifest}' is unknown to this version: it was written by a later one"),
    };

    internal static PeerBatch ReadPeerBatch(ReadOnlySpan<byte> bytes) => BatchOf(Protos.PeerBatch.Parser.ParseFrom(bytes));

    private static PeerBatch BatchOf(Protos.PeerBatch batch)
    {
        return new PeerBatch(new NodeId(batch.FromNode), batch.Cluster, TimeSpan.FromMilliseconds(batch.LoadDelayMs), Unwrap(batch.Lines), Unwrap(batch.Requests))
        {
            Calls = [.. batch.Calls.Select(call => new PeerCall(call.Link, Unwrap(call.Requests), call.Responses is null ? null : ResponsesOf(call.Responses)))],
            TakesCalls = batch.TakesCalls,
        };
    }

    private static ImmutableArray<ReadOnlyMemory<byte>> Unwrap(IList<ByteString> items) => items.Count == 0 ? [] : [.. items.Select(item => item.Memory)];

    /// <summary>Bytes that nobody changes any more need not be copied.</summary>
    internal static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    internal static T Read<TMessage, T>(MessageParser<TMessage> parser, byte[] bytes, Func<TMessage, T> convert)
        where TMessage : IMessage<TMessage> => convert(parser.ParseFrom(bytes));

    private static Protos.LineParcel Encode(LineParcel line)
    {
        var encoded = new Protos.LineParcel { FromNode = line.From.Value, Group = line.Group.Value, Body = Wrap(line.Body), TakesBatches = line.TakesBatches, TakesCalls = line.TakesCalls };
        if (line.LoadDelay is { } delay)
        {
            encoded.LoadDelayMs = (uint)delay.TotalMilliseconds;
        }

        return encoded;
    }

    internal static Protos.PeerBatch Encode(PeerBatch batch) => new()
    {
        FromNode = batch.From.Value,
        Cluster = batch.Cluster,
        LoadDelayMs = (uint)batch.LoadDelay.TotalMilliseconds,
        Lines = { batch.Lines.Select(Wrap) },
        Requests = { batch.Requests.Select(Wrap) },
        Calls = { batch.Calls.Select(Encode) },
        TakesCalls = batch.TakesCalls,
    };

    internal static Protos.PeerCall Encode(PeerCall call) => new()
    {
        Link = call.Link,
        Requests = { call.Requests.Select(Wrap) },
        Responses = call.Responses is null ? null : Encode(call.Responses),
    };

    private static Protos.NodeRequest Encode(NodeRequest request) => new()
    {
        FromNode = request.From.Value,
        Group = request.Group.Value,
        Request = Wrap(request.Request),
        Cluster = request.Cluster,
        FormerAddresses = { request.FormerAddresses },
    };

    private static Protos.RequestBatch Encode(RequestBatch batch)
    {
        var message = new Protos.RequestBatch { Group = batch.Group.Value, Cluster = batch.Cluster };
        message.Requests.AddRange(batch.Requests.Select(Wrap));
        return message;
    }

    private static Protos.ResponseBatch Encode(ResponseBatch batch)
    {
        var message = new Protos.ResponseBatch { TakesBatches = batch.Responses is [{ TakesBatches: true }, ..] };
        ReadOnlyMemory<byte> last = default;
        foreach (NodeResponse response in batch.Responses)
        {
            if (!response.Proof.IsEmpty && !response.Proof.Equals(last))
            {
                // Of one commit all have the very same bytes, one after another.
                message.Proofs.Add(Wrap(last = response.Proof));
            }

            message.Responses.Add(Wrap(response.Response));
            message.ProofOf.Add(response.Proof.IsEmpty ? 0 : (uint)message.Proofs.Count);
        }

        return message;
    }

    internal static ResponseBatch ResponsesOf(Protos.ResponseBatch batch)
    {
        if (batch.ProofOf.Count != batch.Responses.Count || batch.ProofOf.Any(place => place > batch.Proofs.Count))
        {
            throw new System.Runtime.Serialization.SerializationException("the responses name certificates that are not there");
        }

        return new ResponseBatch([.. batch.Responses.Select((response, index) =>
            new NodeResponse(response.Memory, batch.ProofOf[index] is var place and > 0 ? batch.Proofs[(int)place - 1].Memory : default, batch.TakesBatches))]);
    }

    private static Protos.GroupOperation Encode(GroupOperation operation) => new()
    {
        Payload = Wrap(operation.Payload),
        PatienceMs = (ulong)Client.TimeLimit.Finite(operation.Patience).TotalMilliseconds,
        Level = operation is GroupRead read ? (uint)read.Level : 0,
        Kind = operation is GroupOrder order ? (uint)order.Kind : 0,
        TraceParent = operation.TraceParent ?? "",
        Token = operation.Token is { } token ? ByteString.CopyFrom(token.Bytes) : ByteString.Empty,
        MaxLagMs = (operation as GroupRead)?.ReadLevel.MaxLagMs ?? 0,
        MaxLagEntries = (operation as GroupRead)?.WithinEntries ?? 0,
        Ticket = (operation as AskFate)?.Ticket.ToString() ?? "",
    };

    private static Protos.SpaceOperation Encode(SpaceOperation space)
    {
        var message = new Protos.SpaceOperation { Space = space.Space, Key = ByteString.CopyFrom(space.Key.Bytes) };
        switch (space.Operation)
        {
            case StrongWrite write:
                message.Write = Encode(write);
                break;
            case WeakWrite write:
                message.WeakWrite = Encode(write);
                break;
            case AskFate ask:
                message.AskFate = Encode(ask);
                break;
            case GroupRead read:
                message.Read = Encode(read);
                break;
            case GroupOrder order:
                message.Order = Encode(order);
                break;
            default:
                throw new ArgumentException($"{space.Operation.GetType().Name} has no key", nameof(space));
        }

        return message;
    }

    private static SpaceOperation SpaceOperationOf(Protos.SpaceOperation space) => new(space.Space, new SpaceKey([.. space.Key.Span]), space.OperationCase switch
    {
        Protos.SpaceOperation.OperationOneofCase.Write => WriteOf(space.Write),
        Protos.SpaceOperation.OperationOneofCase.Read => ReadOf(space.Read),
        Protos.SpaceOperation.OperationOneofCase.Order => OrderOf(space.Order),
        Protos.SpaceOperation.OperationOneofCase.WeakWrite => WeakWriteOf(space.WeakWrite),
        Protos.SpaceOperation.OperationOneofCase.AskFate => AskFateOf(space.AskFate),
        _ => throw new System.Runtime.Serialization.SerializationException("the operation on a key is unknown to this version"),
    });

    private static GroupOrder OrderOf(Protos.GroupOperation order) => new((CommandKind)order.Kind, order.Payload.Memory, PatienceOf(order)) { TraceParent = TraceOf(order) };

    private static StrongWrite WriteOf(Protos.GroupOperation write) => new(write.Payload.Memory, PatienceOf(write)) { TraceParent = TraceOf(write), Token = TokenOf(write.Token.Span) };

    private static WeakWrite WeakWriteOf(Protos.GroupOperation write) => new(write.Payload.Memory, PatienceOf(write)) { Token = TokenOf(write.Token.Span) };

    private static AskFate AskFateOf(Protos.GroupOperation ask) => new(WeakWriteTicket.Parse(ask.Ticket), PatienceOf(ask)) { Token = TokenOf(ask.Token.Span) };

    internal static CausalToken? TokenOf(ReadOnlySpan<byte> bytes) => bytes.IsEmpty ? null
        : CausalToken.TryDecode(bytes, default, out CausalToken? token, out string? reason) ? token
        : throw new System.Runtime.Serialization.SerializationException(reason);

    private static string? TraceOf(Protos.GroupOperation operation) => operation.TraceParent.Length > 0 ? operation.TraceParent : null;

    private static GroupRead ReadOf(Protos.GroupOperation read) => new(read.Payload.Memory, PatienceOf(read), (ConsistencyLevel)read.Level)
    {
        Token = TokenOf(read.Token.Span),
        Within = TimeSpan.FromMilliseconds(read.MaxLagMs),
        WithinEntries = read.MaxLagEntries,
    };

    private static TimeSpan PatienceOf(Protos.GroupOperation operation) => TimeSpan.FromMilliseconds(Math.Min(operation.PatienceMs, Client.TimeLimit.Forever.TotalMilliseconds));

    private static Protos.ReplicaPicture Encode(ReplicaPicture picture) => new()
    {
        Node = picture.Node.Value,
        Group = picture.Group.Value,
        Replica = picture.Replica.Value,
        Incarnation = picture.Incarnation,
        Role = (uint)picture.Role,
        Epoch = picture.Epoch.Value,
        Leader = picture.Leader.Value,
        AppliedConfigEpoch = picture.Applied.ConfigEpoch.Value,
        AppliedEpoch = picture.Applied.LeaderEpoch.Value,
        AppliedIndex = picture.Applied.Index.Value,
        Digest = picture.Digest.Value,
        EndedBecause = picture.EndedBecause ?? "",
        RetiredBecause = picture.RetiredBecause ?? "",
        RuleInForce = (uint)picture.Rule,
        Configuration = picture.Configuration is { } configuration ? Wrap(SnapshotHeaderCodec.EncodeConfiguration(configuration)) : ByteString.Empty,
    };

    private static ReplicaPicture PictureOf(Protos.ReplicaPicture picture) => new(
        new NodeId(picture.Node),
        new GroupId(picture.Group),
        new ReplicaId(picture.Replica),
        picture.Incarnation,
        (Protocol.Line.LineRole)picture.Role,
        new LeaderEpoch(picture.Epoch),
        new NodeId(picture.Leader),
        new Coordinate(new GroupId(picture.Group), new ConfigEpoch(picture.AppliedConfigEpoch), new LeaderEpoch(picture.AppliedEpoch), new LogIndex(picture.AppliedIndex)),
        new Actors.StateMachines.StateDigest(picture.Digest),
        picture.EndedBecause.Length > 0 ? picture.EndedBecause : null)
    {
        Configuration = SnapshotHeaderCodec.TryDecodeConfiguration(picture.Configuration.Memory, out GroupConfiguration? configuration) ? configuration : null,
        RetiredBecause = picture.RetiredBecause.Length > 0 ? picture.RetiredBecause : null,
        Rule = (RuleInForce)picture.RuleInForce,
    };

    private static Protos.HostingPage Encode(PageWritten written) => new()
    {
        Group = written.Group.Value,
        Charter = Wrap(written.Page.Charter is { } charter ? CharterCodec.Encode(charter) : []),
        Resident = written.Page.Resident.Value,
        Highest = written.Page.Highest.Value,
        Ended = written.Page.End?.Value ?? 0,
    };

    private static PageWritten PageOf(Protos.HostingPage page)
    {
        GroupCharter? charter = null;
        if (!page.Charter.IsEmpty && !CharterCodec.TryDecode(page.Charter.Span, out charter, out string? refusal))
        {
            throw new System.Runtime.Serialization.SerializationException($"the charter of {page.Group} cannot be read: {refusal}");
        }

        GroupIncarnation? end = page.Ended == 0 ? null : new GroupIncarnation(page.Ended);
        return new PageWritten(new GroupId(page.Group), new HostingPage(charter, new ReplicaId(page.Resident), new ReplicaId(page.Highest), end));
    }

    private static Protos.OperationReply Encode(OperationReply reply)
    {
        var response = new ClientResponse
        {
            Outcome = reply.Outcome,
            Result = reply.Result.Span,
            Coordinate = reply.Coordinate,
            Ordinal = reply.Ordinal,
            Frontier = reply.Frontier,
            Level = reply.Level,
            KnownLagEntries = reply.KnownLagEntries,
            ProofAgeMs = (ulong)reply.ProofAge.GetValueOrDefault().TotalMilliseconds,
            Token = reply.Token is { } token ? token.Bytes : default,
            Detail = System.Text.Encoding.UTF8.GetBytes(reply.Detail),
        };
        return new Protos.OperationReply
        {
            Response = Wrap(ProtoEncoding.ToArray<ClientResponse.Encoder, ClientResponse>(response)),
            Proof = Wrap(reply.Proof),
            MayHaveTakenEffect = reply.MayHaveTakenEffect,
        };
    }

    private Protos.CertifiedReply Encode(Client.Reply<object?> reply) => new()
    {
        Result = reply.Result is null ? null : new PayloadCodec(system).Serialize(reply.Result),
        Certificate = Encode(new OperationReply(ResponseOutcome.Ok, MayHaveTakenEffect: true)
        {
            Coordinate = reply.Coordinate,
            Ordinal = reply.Ordinal,
            Frontier = reply.Frontier,
            Level = reply.Level,
            Proof = reply.EncodedProof,
            KnownLagEntries = reply.KnownLagEntries,
        }),
    };

    private CertifiedReply CertifiedReplyOf(Protos.CertifiedReply message)
    {
        object? result = message.Result is null ? null : new PayloadCodec(system).Deserialize(message.Result);
        OperationReply reply = ReplyOf(message.Certificate);
        return new CertifiedReply(new(result, reply.Coordinate, reply.Ordinal, reply.Frontier, reply.Level, reply.Proof, reply.KnownLagEntries));
    }

    private static OperationReply ReplyOf(Protos.OperationReply reply) => ClientResponse.TryRead(reply.Response.Span, out ClientResponse response)
        ? OperationReply.Of(response, reply.Proof.Memory, reply.MayHaveTakenEffect)
        : throw new System.Runtime.Serialization.SerializationException("the reply holds no response");
}
