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
        Protos.ReadPage? page = null;
        read = GeneratedMessages.TryParse(Protos.ReadParcel.Parser, bytes, out Protos.ReadParcel? message)
            && message is { Handoff: not 0, OffsetBytes: <= long.MaxValue, MaxBytes: > 0 and <= int.MaxValue }
            && (message.Page.IsEmpty || GeneratedMessages.TryParse(Protos.ReadPage.Parser, message.Page.Span, out page))
            ? new(new HandoffId(message.Handoff), (long)message.OffsetBytes, (int)message.MaxBytes) { Page = page }
            : default;
        return read.MaxBytes > 0;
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
