using System.Runtime.Serialization;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Akka.Wal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Akka.Tests.Messages;

/// <summary>The generated code is the reference.</summary>
public sealed class HandWrittenFormatTests
{
    private readonly Random _random = new(1);

    [Fact]
    public void An_append_has_the_same_bytes_in_both_journals()
    {
        for (ulong round = 0; round < 500; round++)
        {
            JournalRecord[] records = [.. Enumerable.Range(0, _random.Next(4)).Select(_ => new JournalRecord(SomeBytes().Memory, SomeBytes().Memory, _random.Next(2) == 0))];
            var appended = new RecordsAppended(round % 3, new JournalSequence(round), records);
            byte[] expected = new Protos.RecordsAppended
            {
                Incarnation = round % 3,
                First = round,
                Records = { records.Select(record => new Protos.Record { Payload = ByteString.CopyFrom(record.ToArray()), Guarded = record.Guarded }) },
            }.ToByteArray();

            Assert.Equal(expected, PhysicsSerializer.Serialize(appended));
            Assert.Equal((byte[])[8, .. "append.1"u8, .. expected], WalFormat.Encode(appended).ToArray());
        }
    }

    [Fact]
    public void A_batch_of_the_link_outlives_its_frame_and_a_cut_one_is_refused()
    {
        for (int lines = 0; lines < 20; lines++)
        {
            var sent = new Protos.PeerBatch
            {
                FromNode = 2,
                Cluster = "shop",
                LoadDelayMs = 9,
                Lines = { Enumerable.Range(0, lines).Select(_ => SomeBytes()) },
                Requests = { SomeBytes() },
                Calls =
                {
                    new Protos.PeerCall { Link = 7, Requests = { SomeBytes(), SomeBytes() } },
                    new Protos.PeerCall { Link = 8, Responses = SomeResponses(lines + 1, hasProof: lines % 2 == 0, takesBatches: lines % 3 > 0) },
                },
                TakesCalls = true,
            };
            byte[] frame = sent.ToByteArray();
            Assert.Throws<SerializationException>(() => LinkBatch.Read(frame.AsSpan(..^3)));

            using var read = LinkBatch.Read(frame);
            Array.Clear(frame);
            Assert.Equal(sent, PhysicsSerializer.Encode(read.Batch));
            Assert.Equal(sent.ToByteArray(), ProtoEncoding.ToArray<PeerBatchCodec, PeerBatch>(read.Batch));
        }
    }

    [Fact]
    public void Responses_that_do_not_all_say_whether_they_have_a_certificate_are_refused()
    {
        var call = new Protos.PeerCall { Responses = SomeResponses(3, hasProof: false, takesBatches: true) };
        call.Responses.ProofOf.RemoveAt(0);

        Assert.Throws<SerializationException>(() => PeerBatchCodec.ReadCall(call.ToByteArray()));
    }

    private Protos.ResponseBatch SomeResponses(int count, bool hasProof, bool takesBatches) => new()
    {
        Responses = { Enumerable.Range(0, count).Select(_ => SomeBytes()) },
        Proofs = { hasProof ? [ByteString.CopyFromUtf8("proof")] : (ByteString[])[] },
        ProofOf = { Enumerable.Range(1, count).Select(place => hasProof && place == count ? 1u : 0) },
        TakesBatches = takesBatches,
    };

    private ByteString SomeBytes()
    {
        byte[] bytes = new byte[_random.GetItems([0, 1, 125, 128, 20_000], 1)[0]];
        _random.NextBytes(bytes);
        return ByteString.CopyFrom(bytes);
    }
}
