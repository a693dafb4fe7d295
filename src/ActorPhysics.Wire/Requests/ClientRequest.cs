using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>
/// One request as it lies in a frame, or is about to. It borrows the bytes of its operation, so it cannot outlive them: whoever queues
/// the request copies <see cref="Operation"/>. Only the envelope is checked here; the operation's own reader checks the rest.
/// </summary>
[Experimental("APINTERNAL")]
public readonly ref struct ClientRequest
{
    public RequestId RequestId { get; init; }
    public GroupId Group { get; init; }

    /// <summary>How long the client waits, in milliseconds from arrival; 0 when it does not say.</summary>
    public uint PatienceMs { get; init; }

    public RequestKind Kind { get; init; }

    /// <summary>The encoded operation.</summary>
    public ReadOnlySpan<byte> Operation { get; init; }

    /// <summary>The client's span as a W3C <c>traceparent</c> in ASCII; empty if the request is not traced.</summary>
    public ReadOnlySpan<byte> TraceParent { get; init; }

    /// <summary>The encoded <see cref="CausalToken"/> of the client's session; empty outside a session.</summary>
    public ReadOnlySpan<byte> Token { get; init; }

    /// <summary>Reads a request; false when the bytes are not one. An operation of a newer version reads as <see cref="RequestKind.Unknown"/>.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ClientRequest request)
    {
        RequestId id = default;
        GroupId group = default;
        uint patienceMs = 0;
        var kind = RequestKind.Unknown;
        ReadOnlySpan<byte> operation = default, traceParent = default, token = default;
        var reader = new ProtoReader(bytes);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case Fields.RequestId:
                    id = new RequestId(reader.UInt64());
                    break;
                case Fields.Group:
                    group = new GroupId(reader.UInt64());
                    break;
                case Fields.TraceParent:
                    traceParent = reader.Bytes();
                    break;
                case Fields.Token:
                    token = reader.Bytes();
                    break;
                case Fields.PatienceMs:
                    patienceMs = reader.UInt32();
                    break;
                case (int)RequestKind.Command or (int)RequestKind.Read:
                case > 0 when Enum.IsDefined((RequestKind)field):
                    kind = (RequestKind)field;
                    operation = reader.Bytes();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        request = new ClientRequest { RequestId = id, Group = group, PatienceMs = patienceMs, Kind = kind, Operation = operation, TraceParent = traceParent, Token = token };
        return !reader.Failed;
    }

    internal static class Fields
    {
        public const int RequestId = 1;
        public const int Group = 2;
        public const int PatienceMs = 3;
        public const int TraceParent = 100;
        public const int Token = 101;
    }

    /// <summary>The request as fields of client.proto's <c>ClientRequest</c>.</summary>
    internal sealed class Encoder : IProtoEncoder<ClientRequest>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in ClientRequest message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            EncodeEnvelope(ref sink, message);
            if (message.Kind != RequestKind.Unknown)
            {
                sink.PresentBytes((int)message.Kind, message.Operation);
            }
        }

        /// <summary>Everything but the operation, which stands last.</summary>
        internal static void EncodeEnvelope<TSink>(ref TSink sink, in ClientRequest message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(Fields.RequestId, message.RequestId.Value);
            sink.UInt64(Fields.Group, message.Group.Value);
            sink.UInt64(Fields.PatienceMs, message.PatienceMs);
            sink.Bytes(Fields.TraceParent, message.TraceParent);
            sink.Bytes(Fields.Token, message.Token);
        }
    }
}
