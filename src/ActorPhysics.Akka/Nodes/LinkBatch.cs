using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.Serialization;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using Akka.Actor;
using Google.Protobuf;

namespace ActorPhysics.Akka.Nodes;

/// <summary>A batch from the <see cref="DirectLink"/>. Its consensus messages lie in pooled memory, and are valid until it is disposed.</summary>
internal sealed class LinkBatch(PeerBatch batch, byte[] rented) : INoSerializationVerificationNeeded, IDisposable
{
    private byte[] _rented = rented;

    public PeerBatch Batch => batch;

    /// <exception cref="SerializationException">The bytes are no batch.</exception>
    /// <exception cref="InvalidProtocolBufferException">One of its fields is malformed.</exception>
    public static LinkBatch Read(ReadOnlySpan<byte> body)
    {
        byte[] rented = ArrayPool<byte>.Shared.Rent(body.Length);
        var reader = new ProtoReader(body);
        var lines = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(reader.Count(Protos.PeerBatch.LinesFieldNumber));
        var calls = ImmutableArray.CreateBuilder<PeerCall>(reader.Count(Protos.PeerBatch.CallsFieldNumber));
        var requests = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(initialCapacity: 0);
        NodeId from = default;
        string cluster = "";
        TimeSpan delay = default;
        bool takesCalls = false;
        for (int start = 0; reader.Next(out int field); start = reader.Position)
        {
            switch (field)
            {
                case Protos.PeerBatch.FromNodeFieldNumber:
                    from = new NodeId(reader.UInt64());
                    break;
                case Protos.PeerBatch.ClusterFieldNumber:
                    cluster = reader.String(body.Length);
                    break;
                case Protos.PeerBatch.LoadDelayMsFieldNumber:
                    delay = TimeSpan.FromMilliseconds(reader.UInt32());
                    break;
                case Protos.PeerBatch.LinesFieldNumber:
                    ReadOnlySpan<byte> line = reader.Bytes();
                    line.CopyTo(rented.AsSpan(start));
                    lines.Add(rented.AsMemory(start, line.Length));
                    break;
                case Protos.PeerBatch.RequestsFieldNumber:
                    requests.Add(reader.Bytes().ToArray());
                    break;
                case Protos.PeerBatch.CallsFieldNumber:
                    calls.Add(PeerBatchCodec.ReadCall(reader.Bytes().ToArray()));
                    break;
                case Protos.PeerBatch.TakesCallsFieldNumber:
                    takesCalls = reader.Bool();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        var batch = new PeerBatch(from, cluster, delay, lines.DrainToImmutable(), requests.DrainToImmutable())
        {
            Calls = calls.DrainToImmutable(),
            TakesCalls = takesCalls,
        };
        return reader.Failed ? throw new SerializationException("the frame's body holds no batch") : new LinkBatch(batch, rented);
    }

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_rented);
        _rented = [];
    }
}
