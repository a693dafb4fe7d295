using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Assigned;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PrimaryKillTests
{
    [Fact]
    public async Task Two_copies_lose_nothing_when_the_process_of_their_primary_is_killed()
    {
        await using var nodes = new NodeProcesses(settings: "config.group = 2, groups = [ { id = 2, name = config, machine = config, members = [1, 2, 3] } ]");
        await nodes.StartAllAsync();
        await using ActorPhysicsClient client = await nodes.ConnectAsync();
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).NodesAsync()).Count(each => each.Node.TakesReplicas) == 3);
        CliResult created = await nodes.RunAsync("spaces", "create", "orders", "--authority", "assigned", "--replicas", "2", "--timeout", "60");
        Assert.True(created.ExitCode == 0, created.ToString());

        var orders = new KvSpaceClient(client, "orders");
        TimeSpan timeout = TimeSpan.FromMinutes(2);
        int acknowledged = 0, last = int.MaxValue;
        async Task CountAsync()
        {
            do
            {
                await orders.AddAsync("count", 1, timeout: timeout);
            }
            while (Interlocked.Increment(ref acknowledged) < Volatile.Read(ref last));
        }

        Task load = Task.WhenAll(Enumerable.Range(0, 8).Select(_ => CountAsync()));
        await HostCluster.UntilAsync(() => Task.FromResult(Volatile.Read(ref acknowledged) > 100));
        await Failover.KillPrimaryAsync(client, groups: 1, nodes.KillAsync, nodes.StartAsync);
        Volatile.Write(ref last, Volatile.Read(ref acknowledged) + 100);
        await load;

        await orders.AddAsync("expected", acknowledged, timeout: timeout);
        Assert.Equal((await orders.GetAsync("expected", timeout: timeout)).Result.Value!.Value.ToArray(), (await orders.GetAsync("count", timeout: timeout)).Result.Value!.Value.ToArray());
    }
}
