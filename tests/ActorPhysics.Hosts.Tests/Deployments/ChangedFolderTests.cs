using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Deployments;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ChangedFolderTests
{
    [Theory]
    [BothHosts]
    public async Task A_node_that_began_empty_beside_its_data_is_degraded_until_the_note_is_deleted(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1).StartAsync();
        await cluster.UntilRegisteredAsync();
        string former = $"{cluster.DataOf(1)}-former";

        Assert.Contains(former, await RestartAsync(() => Directory.Move(cluster.DataOf(1), former)), StringComparison.Ordinal);
        Assert.Contains(former, await RestartAsync(() => { }), StringComparison.Ordinal);
        Assert.DoesNotContain(former, await RestartAsync(() => File.Delete($"{cluster.DataOf(1)}/started-empty.txt")), StringComparison.Ordinal);

        async Task<string> RestartAsync(Action meanwhile)
        {
            await cluster.KillAsync(1);
            meanwhile();
            await cluster.StartAsync(1);
            await HostCluster.UntilAsync(async () => (await cluster.StatusAsync(1)).Groups.Count(group => group.LeaderNode != default) == 2);
            return Health.OfNode(await cluster.StatusAsync(1)).ToString();
        }
    }

    [Fact]
    public async Task A_node_that_gets_its_data_back_from_the_others_is_healthy_beside_its_former_folder()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone).StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("put", "key", "value");
        await HostCluster.UntilAsync(IsHealthyAsync);

        await cluster.KillAsync(3);
        Directory.Move(cluster.DataOf(3), $"{cluster.DataOf(3)}-former");
        await cluster.StartAsync(3);

        Assert.True(File.Exists($"{cluster.DataOf(3)}/started-empty.txt"));
        await HostCluster.UntilAsync(IsHealthyAsync);

        async Task<bool> IsHealthyAsync() => Health.OfNode(await cluster.StatusAsync(3)).Level == HealthLevel.Healthy;
    }
}
