using System.Buffers;
using System.Collections.Immutable;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Wire.Tests.Transactions;

/// <summary>The messages of transactions.proto that are written and read without protoc's code say what protoc's code says.</summary>
public sealed class TransactionCodecTests
{
    private const int Rounds = 500;

    [Fact]
    public void Part_is_read_as_it_was_written_and_as_the_schema_has_it()
    {
        for (ulong seed = 1; seed <= Rounds; seed++)
        {
            PartOrder order = SomeOrder(new RandomValues(seed));
            byte[] bytes = TransactionCodec.Encode(order);

            Assert.Equal(Protos.TransactionPart.Parser.WithDiscardUnknownFields(true).ParseFrom(bytes).ToByteArray(), bytes);
            Assert.True(TransactionCodec.TryDecode(bytes, out PartOrder? back));
            Assert.Equal(Structure.Of(order), Structure.Of(back));
        }
    }

    [Theory]
    [InlineData(1023U, true)]
    [InlineData(1024U, false)]
    public void A_transaction_has_at_most_1024_parts(uint part, bool isAccepted)
    {
        PartOrder order = SomeOrder(new RandomValues(1));
        byte[] bytes = TransactionCodec.Encode(order with { Id = new TransactionPartId(order.Id.Transaction, new PartNumber(part)) });

        Assert.Equal(isAccepted, TransactionCodec.TryDecode(bytes, out PartOrder? _));
    }

    [Fact]
    public void Answer_is_read_as_it_was_written_and_as_the_schema_has_it()
    {
        for (ulong seed = 1; seed <= Rounds; seed++)
        {
            TransactionAnswer answer = SomeAnswer(new RandomValues(seed));
            byte[] bytes = BytesOf(answer);

            Assert.Equal(Protos.TransactionAnswer.Parser.WithDiscardUnknownFields(true).ParseFrom(bytes).ToByteArray(), bytes);
            Assert.True(TransactionAnswer.TryDecode(bytes, out TransactionAnswer? back));
            Assert.Equal(Structure.Of(answer), Structure.Of(back));
        }
    }

    [Fact]
    public void Ended_part_is_read_as_it_was_written_and_as_the_schema_has_it()
    {
        for (ulong seed = 1; seed <= Rounds; seed++)
        {
            FinishedPart part = SomeEnd(new RandomValues(seed));
            byte[] bytes = BytesOf(part);

            Assert.Equal(Protos.TransactionRecord.Parser.WithDiscardUnknownFields(true).ParseFrom(bytes).ToByteArray(), bytes);
            Assert.Equal(Structure.Of(part), Structure.Of(TransactionRecords.Read(bytes)));
        }
    }

    [Fact]
    public void Answers_to_many_orders_are_read_as_they_were_written_and_as_the_schema_has_them()
    {
        var values = new RandomValues(7);
        TransactionAnswer[] answers = [SomeAnswer(values), SomeAnswer(values), SomeAnswer(values)];
        var output = new ArrayBufferWriter<byte>();
        Array.ForEach(answers, answer => answer.AddTo(output));

        Assert.Equal(Protos.TransactionAnswers.Parser.ParseFrom(output.WrittenSpan).ToByteArray(), output.WrittenSpan.ToArray());
        Assert.Equal(Structure.Of(answers), Structure.Of(TransactionAnswer.TryDecodeAll(output.WrittenSpan)));
    }

    [Fact]
    public void Damaged_bytes_are_refused_or_read_but_never_throw()
    {
        var values = new RandomValues(5);
        for (int round = 0; round < 4 * Rounds; round++)
        {
            foreach (byte[] bytes in (byte[][])[TransactionCodec.Encode(SomeOrder(values)), BytesOf(SomeAnswer(values)), BytesOf(SomeEnd(values)), values.Bytes(60)])
            {
                for (ulong flips = bytes.Length == 0 ? 0 : values.Below(3); flips > 0; flips--)
                {
                    bytes[values.Below((ulong)bytes.Length)] ^= (byte)(1 << (int)values.Below(8));
                }

                byte[] some = bytes[..(int)values.Below((ulong)bytes.Length + 1)];
                TransactionCodec.TryDecode(some, out PartOrder? _);
                TransactionAnswer.TryDecode(some, out _);
                TransactionAnswer.TryDecodeAll(some);
                TransactionRecords.Read(some);
            }
        }
    }

    private static byte[] BytesOf(TransactionAnswer answer)
    {
        var output = new ArrayBufferWriter<byte>();
        answer.WriteTo(output);
        return output.WrittenSpan.ToArray();
    }

    private static byte[] BytesOf(FinishedPart part)
    {
        var output = new ArrayBufferWriter<byte>();
        TransactionRecords.Write(output, part);
        return output.WrittenSpan[TransactionRecords.LengthBytes..].ToArray();
    }

    private static PartOrder SomeOrder(RandomValues values)
    {
        PartOrder order = new Fabricator(values).Make<PartOrder>();
        return order with { Id = SomePart(values) };
    }

    private static FinishedPart SomeEnd(RandomValues values)
    {
        var fabricator = new Fabricator(values);
        TransactionPartId id = SomePart(values);
        return values.Coin()
            ? FinishedPart.Committed(id, fabricator.Make<SpaceKey>(), fabricator.Make<LogTime>(), fabricator.Make<ImmutableArray<ReadOnlyMemory<byte>>>())
            : FinishedPart.Aborted(id, fabricator.Make<SpaceKey>(), fabricator.Make<LogTime>(), fabricator.Make<AbortReason>(), fabricator.Make<string>());
    }

    private static TransactionAnswer SomeAnswer(RandomValues values)
    {
        var fabricator = new Fabricator(values);
        return new TransactionAnswer(fabricator.Make<PartState>(), fabricator.Make<LogTime>())
        {
            Time = fabricator.Make<LogTime>(),
            Results = fabricator.Make<ImmutableArray<ReadOnlyMemory<byte>>>(),
            Reason = fabricator.Make<AbortReason>(),
            Detail = fabricator.Make<string>(),
            Obstacle = fabricator.Make<TransactionObstacle>(),
            Holder = fabricator.Make<TransactionId>(),
            HolderParts = fabricator.Make<ImmutableArray<PartAnchor>>(),
        };
    }

    private static TransactionPartId SomePart(RandomValues values) =>
        new(new TransactionId(new LogTime(values.Number()), values.Number() | 1), new PartNumber((uint)values.Below(TransactionLimits.MaxParts)));
}
