using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>One node's request to another, on its way through a third. See docs/design/broken-links.md.</summary>
internal readonly ref struct RelayOperation
{
    public NodeId Origin { get; init; }

    public NodeId Target { get; init; }

    /// <summary>An encoded <see cref="ClientRequest"/>; empty for a probe, which the target answers at once.</summary>
    public ReadOnlySpan<byte> Request { get; init; }

    /// <summary>The request is that of a client in the origin's process, and has no more rights than one.</summary>
    public bool IsForClient { get; init; }

    public static bool TryRead(ReadOnlySpan<byte> bytes, out RelayOperation relay)
    {
        ulong origin = 0, target = 0;
        ReadOnlySpan<byte> request = default;
        bool isForClient = false;
        var reader = new ProtoReader(bytes);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: origin = reader.UInt64(); break;
                case 2: target = reader.UInt64(); break;
                case 3: request = reader.Bytes(); break;
                case 4: isForClient = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        relay = new RelayOperation { Origin = new NodeId(origin), Target = new NodeId(target), Request = request, IsForClient = isForClient };
        return !reader.Failed && origin != 0 && target != 0;
    }

    /// <summary>The operation as fields of client.proto's <c>Relay</c>.</summary>
    public sealed class Encoder : IProtoEncoder<RelayOperation>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in RelayOperation message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Origin.Value);
            sink.UInt64(2, message.Target.Value);
            sink.Bytes(3, message.Request);
            sink.UInt64(4, message.IsForClient ? 1u : 0);
        }
    }
}
