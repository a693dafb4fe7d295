using System.Text.Json;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.StateMachines;

public sealed class PayloadDecoderTests
{
    private readonly PayloadDecoder<int[]> _decoder = new(new JsonCommandCodec<int[]>(JsonPayload.Strict));

    [Theory]
    [InlineData(1)]
    [InlineData(5000)]
    public void A_payload_is_decoded_once_until_the_machine_takes_it(int items)
    {
        byte[] payload = JsonSerializer.SerializeToUtf8Bytes(new int[items]);

        Assert.True(_decoder.TryPeek(payload, out int[]? validated, out _));
        Assert.True(_decoder.TryTake(payload, out int[]? applied, out _));
        applied[0] = 1;
        Assert.True(_decoder.TryTake(payload, out int[]? again, out _));

        Assert.Same(validated, applied);
        Assert.Equal(0, again[0]);
    }

    [Fact]
    public void Payloads_that_share_a_slot_keep_their_values()
    {
        byte[][] payloads = [.. Enumerable.Range(0, 3000).Select(number => JsonSerializer.SerializeToUtf8Bytes<int[]>([number]))];

        Assert.All(payloads, payload => Assert.True(_decoder.TryPeek(payload, out _, out _)));

        Assert.Equal(Enumerable.Range(0, 3000), payloads.Select(payload => _decoder.TryTake(payload, out int[]? value, out _) ? value[0] : -1));
    }
}
