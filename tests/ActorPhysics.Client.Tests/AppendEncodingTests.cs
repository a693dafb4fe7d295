using ActorPhysics.Client.Streams;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Client.Tests;

public sealed class AppendEncodingTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(127)]
    [InlineData(2000)]
    [InlineData(20_000)]
    public void An_append_has_the_bytes_of_the_generated_encoder(int dataBytes)
    {
        byte[] data = new Random(1).GetItems<byte>([1, 2, 3], dataBytes);
        var expected = new StreamRequest
        {
            Stream = Text("s"),
            Append = new()
            {
                Events = { new EventRecord { Data = ByteString.CopyFrom(data) }, new EventRecord { Sequence = 300, Data = ByteString.CopyFrom(data), Tags = { Text("ü"), Text("") } } },
                ExpectedSequence = 0,
                Epoch = long.MaxValue,
                Pin = true,
            },
        };

        byte[] command = AppendEncoding.ToCommand(
            "s"u8, [new(data), new(data) { Sequence = 300, Tags = ["ü", "", "ü"] }], new AppendOptions { ExpectedSequence = 0, Epoch = long.MaxValue, Pin = true });

        Assert.Equal(expected.ToByteArray(), command);
    }

    [Fact]
    public void An_append_past_a_limit_is_refused_with_that_limit()
    {
        NewEvent large = new(new byte[StreamLimits.MaxAppendBytes]);

        Assert.Contains("too large", StreamClient.ValidateAppend("s", [large]), StringComparison.Ordinal);
        Assert.Contains("too large", StreamClient.ValidateAppend("s", [.. Enumerable.Repeat(large, 2000)]), StringComparison.Ordinal);
        Assert.Contains("name", StreamClient.ValidateAppend("", [default]), StringComparison.Ordinal);
        Assert.Contains("at least one", StreamClient.ValidateAppend("s", []), StringComparison.Ordinal);
        Assert.Contains("must rise", StreamClient.ValidateAppend("s", [new() { Sequence = -1 }]), StringComparison.Ordinal);
        Assert.Null(StreamClient.ValidateAppend("s", [default]));
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);
}
