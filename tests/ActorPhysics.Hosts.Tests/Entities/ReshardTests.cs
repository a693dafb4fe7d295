using ActorPhysics.Client.Control;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReshardTests
{
    [Fact]
    public async Task A_call_that_is_repeated_during_its_last_step_takes_no_further_one()
    {
        await using HostCluster cluster = await EntityCluster.New(Host.Standalone, nodes: 1).StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        var control = new ControlClient(await cluster.ConnectAsync());
        await control.SplitIntoAsync("entities", 5);
        await HostCluster.UntilAsync(async () => (await control.DescribeAsync("entities"))!.Handoffs.IsEmpty);

        await control.SplitIntoAsync("entities", 6, progress: null, TimeSpan.FromMilliseconds(1));
        await control.SplitIntoAsync("entities", 6);

        Assert.Equal(6, Assert.Single(await control.SpacesAsync()).Shards);
    }
}
