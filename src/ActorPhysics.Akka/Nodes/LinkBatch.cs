using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.Serialization;
using ActorPhysics.Akka.Messages;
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
        var lines = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>();
        var others = new Protos.PeerBatch();
        var reader = new ProtoReader(body);
        int unread = 0;
        for (int start = 0; reader.Next(out int field); start = reader.Position)
        {
            if (field != Protos.PeerBatch.LinesFieldNumber)
            {
                reader.Skip();
                continue;
            }

            if (unread < start)
            {
                others.MergeFrom(body[unread..start]);
            }

            ReadOnlySpan<byte> line = reader.Bytes();
            line.CopyTo(rented.AsSpan(start));
            lines.Add(rented.AsMemory(start, line.Length));
            unread = reader.Position;
        }

        others.MergeFrom(reader.Failed ? throw new SerializationException("the frame's body holds no batch") : body[unread..]);
        return new LinkBatch(PhysicsSerializer.BatchOf(others) with { Lines = lines.DrainToImmutable() }, rented);
    }

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_rented);
        _rented = [];
    }
}
