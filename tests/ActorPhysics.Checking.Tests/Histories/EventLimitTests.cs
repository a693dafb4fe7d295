using System.Text;
using ActorPhysics.Checking.Histories;

namespace ActorPhysics.Checking.Tests.Histories;

public sealed class EventLimitTests
{
    private const string Json = "{\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":";
    private const string Edn = "{:process 0 :type :ok :f :read :value ";

    [Theory]
    [InlineData(HistoryFormat.Json, Json)]
    [InlineData(HistoryFormat.Edn, Edn)]
    internal void An_event_has_at_most_64_levels(HistoryFormat format, string beginning)
    {
        // The event itself is the first level.
        byte[] Nested(int levels) => Encoding.UTF8.GetBytes(beginning + new string('[', levels - 1) + "0" + new string(']', levels - 1) + "}");

        Assert.True(HistoryReader.TryReadAll(Nested(64), format, out _, out _));
        Assert.False(HistoryReader.TryReadAll(Nested(65), format, out _, out _));
    }

    [Fact]
    public void At_most_64_MiB_of_an_event_are_buffered()
    {
        byte[] unfinished = new byte[64 * 1024 * 1024];
        Array.Fill(unfinished, (byte)'x');
        Encoding.UTF8.GetBytes(Json + "\"").CopyTo(unfinished, 0);
        var reader = new HistoryReader(HistoryFormat.Json);

        Assert.Null(FaultAfter(reader, unfinished));
        Assert.Equal(new HistoryFault(1, "an event of more than 67108864 bytes"), FaultAfter(reader, "x"u8));
    }

    private static HistoryFault? FaultAfter(HistoryReader reader, ReadOnlySpan<byte> piece)
    {
        Assert.False(reader.TryRead(ref piece, out _));
        return reader.Fault;
    }
}
