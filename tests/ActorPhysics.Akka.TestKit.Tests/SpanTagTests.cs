using ActorPhysics.Entities.Context;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class SpanTagTests
{
    [Theory]
    [InlineData("Pay", true)]
    [InlineData("Pay", true, "http", "database/dup")]
    [InlineData("bill/Pay", false, "http", "rpc")]
    [InlineData("bill/Pay", true, "rpc/dup")]
    [InlineData("bill/Pay", true, "rpc", "rpc/dup")]
    public void A_call_has_the_conventions_that_are_opted_in_to(string method, bool hasDeprecated, params string[] optIns)
    {
        string[] deprecated = hasDeprecated ? ["rpc.system=actorphysics", "rpc.service=bill"] : [];

        Assert.Equal(
            ["rpc.system.name=actorphysics", $"rpc.method={method}", "actorphysics.entity.id=7", .. deprecated],
            EntitySpans.RpcTags(optIns, "bill", "7", "Pay").Select(tag => $"{tag.Key}={tag.Value}"));
    }
}
