using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LeasedStrongReadTests
{
    private static readonly GroupId Main = new(1);

    [Theory]
    [BothHosts]
    public async Task A_strong_read_takes_a_lease_only_from_a_node_that_asks_for_it_and_a_leader_that_has_one(Host host)
    {
        string[] settings = ["for-strong-reads = true", "enabled = true", "enabled = false"];
        await using HostCluster cluster = await new HostCluster(host) { Overrides = node => $"actorphysics.protocol.lease.{settings[node - 1]}" }.StartAsync();
        ActorPhysicsClient admin = await cluster.ConnectAsync();
        async Task<ConsistencyLevel> LevelAsync(int from, ulong leader)
        {
            await HostCluster.UntilLeadsAsync(admin, Main, new NodeId(leader));
            return (await new KvClient(cluster.EntitiesOf(from).Caller.Client, Main).GetAsync("k", timeout: CommandLine.Patience)).Level;
        }

        await HostCluster.UntilAsync(async () => await LevelAsync(from: 1, leader: 2) == ConsistencyLevel.LeaseRead);
        Assert.Equal(ConsistencyLevel.StrongRead, await LevelAsync(from: 2, leader: 2));
        await HostCluster.UntilAsync(async () => await LevelAsync(from: 1, leader: 3) == ConsistencyLevel.StrongRead);
    }
}
