using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Wire.Tests.Machines;

/// <summary>The generated parser is the reference: logs hold appends that it has accepted.</summary>
public sealed class AppendViewTests
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void The_view_reads_what_the_generated_parser_reads_and_nothing_else()
    {
        var random = new Random(1);
        int accepted = 0, refused = 0;
        for (int round = 0; round < 30_000; round++)
        {
            byte[] bytes = RandomAppend(random).ToByteArray();
            int at = random.Next(bytes.Length);
            bytes = (round % 5) switch
            {
                0 => bytes,
                1 => bytes[..at],
                2 => [.. bytes, .. bytes[at..]],
                _ => [.. bytes[..at], (byte)(bytes[at] ^ (1 << random.Next(8))), .. bytes[(at + 1)..]],
            };
            bool isAppend = GeneratedMessages.TryParse(StreamRequest.Parser.WithDiscardUnknownFields(true), bytes, out StreamRequest? expected)
                && expected.Append is not null && expected.CalculateSize() == bytes.Length && StreamRequests.TryGetStream(bytes, out _);

            Assert.Equal(isAppend, AppendView.TryRead(bytes, out AppendView view));
            if (isAppend)
            {
                AssertEqual(expected!, view);
            }

            (accepted, refused) = isAppend ? (accepted + 1, refused) : (accepted, refused + 1);
        }

        Assert.True(accepted > 10_000 && refused > 10_000, $"{accepted} accepted, {refused} refused");
    }

    [Fact]
    public void Fields_may_come_in_any_order()
    {
        byte[] record = [.. new EventRecord { Tags = { ByteString.CopyFromUtf8("tag") } }.ToByteArray(), .. new EventRecord { Sequence = 3 }.ToByteArray()];
        byte[] append = [.. new AppendEvents { Pin = true, Epoch = 0 }.ToByteArray(), 0x0A, (byte)record.Length, .. record];
        byte[] bytes = [0x52, 1, (byte)'s', 0x5A, (byte)append.Length, .. append];

        Assert.True(AppendView.TryRead(bytes, out AppendView view));
        AssertEqual(StreamRequest.Parser.ParseFrom(bytes), view);
    }

    private static void AssertEqual(StreamRequest expected, AppendView view)
    {
        AppendEvents append = expected.Append;
        Assert.Equal(expected.Stream.Span, view.Stream);
        Assert.Equal(append.HasExpectedSequence ? append.ExpectedSequence : null, view.ExpectedSequence);
        Assert.Equal(append.HasEpoch ? append.Epoch : null, view.Epoch);
        Assert.Equal(append.Pin, view.Pin);
        List<(string, int)> events = [];
        foreach (EventView each in view)
        {
            events.Add((Convert.ToHexString(ProtoEncoding.ToArray<EventView.Encoder, EventView>(each)), each.TagCount));
        }

        Assert.Equal(append.Events.Select(each => (Convert.ToHexString(each.ToByteArray()), each.Tags.Count)), events);
    }

    private static StreamRequest RandomAppend(Random random)
    {
        var append = new AppendEvents { Pin = random.Next(2) == 0 };
        for (int left = random.Next(4); left > 0; left--)
        {
            append.Events.Add(new EventRecord
            {
                Sequence = Number(),
                Data = Bytes(150),
                Tags = { Enumerable.Range(0, random.Next(3)).Select(_ => Bytes(4)) },
                Clock = (ulong)Number(),
                Group = (ulong)Number(),
            });
        }

        if (random.Next(2) == 0)
        {
            append.ExpectedSequence = Number();
        }

        if (random.Next(2) == 0)
        {
            append.Epoch = Number();
        }

        return new StreamRequest { Stream = Bytes(20), Append = append };

        long Number() => random.Next(3) == 0 ? 0 : random.NextInt64(1L << random.Next(1, 50));
        ByteString Bytes(int below) => ByteString.CopyFrom(random.GetItems<byte>([0, 1, 8, 10, 18, 200], random.Next(below)));
    }
}
