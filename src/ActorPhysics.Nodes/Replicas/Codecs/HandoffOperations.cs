using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>Tells the node of a taker's leader to bring a parcel.</summary>
/// <param name="Order">What the pieces belong to.</param>
/// <param name="Sources">Nodes that hold replicas of the giver, the likeliest first.</param>
internal sealed record FetchHandoffOperation(TakeIn Order, ImmutableArray<NodeId> Sources)
{
    private const int MostSources = 256;

    /// <summary>The giver still serves the range, and only its rows are to be copied.</summary>
    internal bool CopiesAhead { get; init; }

    /// <summary>Reads the operation; false when it is malformed, or names no source.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out FetchHandoffOperation? fetch)
    {
        fetch = GeneratedMessages.TryParse(Protos.FetchHandoff.Parser, bytes, out Protos.FetchHandoff? message)
            && message.Order is not null
            && message.Sources.Count is > 0 and <= MostSources
            && HandoffMapping.FromMessage(message.Order) is { } order
            ? new FetchHandoffOperation(order, [.. message.Sources.Select(source => new NodeId(source))]) { CopiesAhead = message.CopiesAhead }
            : null;
        return fetch is not null;
    }

    /// <summary>The operation as fields of client.proto's <c>FetchHandoff</c>.</summary>
    public sealed class Encoder : IProtoEncoder<FetchHandoffOperation>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in FetchHandoffOperation message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.PresentBytes(1, HandoffMapping.ToMessage(message.Order).ToByteArray());
            foreach (NodeId source in message.Sources)
            {
                sink.UInt64(2, source.Value);
            }

            sink.UInt64(3, message.CopiesAhead ? 1UL : 0);
        }
    }
}

/// <summary>Asks a node for a piece of a parcel that its replica of the giver keeps.</summary>
internal readonly record struct ReadParcelOperation(HandoffId Handoff, long OffsetBytes, int MaxBytes)
{
    /// <summary>Set if the piece is of a page of rows that are copied ahead.</summary>
    internal Protos.ReadPage? Page { get; init; }

    /// <summary>Reads the operation; false when it is malformed.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ReadParcelOperation read)
    {
        ulong handoff = 0, offset = 0;
        uint most = 0;
        ReadOnlySpan<byte> page = default;
        var reader = new ProtoReader(bytes);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: handoff = reader.UInt64(); break;
                case 2: offset = reader.UInt64(); break;
                case 3: most = reader.UInt32(); break;
                case 4: page = reader.Bytes(); break;
                default: reader.Skip(); break;
            }
        }

        Protos.ReadPage? wanted = null;
        bool isWhole = !reader.Failed && handoff != 0 && offset <= long.MaxValue && most is > 0 and <= int.MaxValue
            && (page.IsEmpty || GeneratedMessages.TryParse(Protos.ReadPage.Parser, page, out wanted));
        read = isWhole ? new ReadParcelOperation(new HandoffId(handoff), (long)offset, (int)most) { Page = wanted } : default;
        return isWhole;
    }

    /// <summary>The operation as fields of client.proto's <c>ReadParcel</c>.</summary>
    public sealed class Encoder : IProtoEncoder<ReadParcelOperation>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in ReadParcelOperation message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Handoff.Value);
            sink.UInt64(2, (ulong)message.OffsetBytes);
            sink.UInt64(3, (ulong)message.MaxBytes);
            sink.Bytes(4, message.Page?.ToByteArray());
        }
    }
}
