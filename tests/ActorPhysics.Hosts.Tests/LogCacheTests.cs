using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LogCacheTests
{
    private const int Writes = 60;

    [Theory]
    [BothHosts]
    public async Task Evicted_entries_reach_a_lagging_follower_and_survive_its_restart_and_a_forced_recovery(Host host)
    {
        var group = new GroupId(1);
        await using HostCluster cluster = await new HostCluster(host) { Overrides = _ => "actorphysics.limits.log-cache-bytes = 64 KiB" }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var kv = new KvClient(client, group);
        await cluster.KillAsync(3);
        LogIndex last = default;
        for (int i = 0; i < Writes; i++)
        {
            last = (await kv.PutAsync($"key-{i}", ValueOf(i))).Coordinate.Index;
        }

        await cluster.StartAsync(3);
        await HostCluster.UntilAsync(async () => (await ThirdAsync(client, group)).Any(replica => replica.Durable >= last));
        await cluster.KillAsync(3);
        await cluster.StartAsync(3);
        await HostCluster.UntilAsync(async () => (await ThirdAsync(client, group)).Any(replica => replica.Applied >= last));
        await cluster.KillAsync(1);
        await cluster.KillAsync(2);
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("recover", "1", "--dry-run")).ExitCode == 0);
        await cluster.SucceedsAsync("recover", "1", "--accept-loss");

        kv = new KvClient(await cluster.ConnectAsync(3), group);
        for (int i = 0; i < Writes; i++)
        {
            Assert.Equal(ValueOf(i), (await kv.GetAsync($"key-{i}")).Result.Value?.ToArray());
        }
    }

    private static async Task<IEnumerable<ReplicaStatus>> ThirdAsync(ActorPhysicsClient client, GroupId group) => (await client.StatusAsync())
        .Where(report => report.Status?.Node.Value == 3).SelectMany(report => report.Status!.Groups).Where(each => each.Group == group)
        .SelectMany(each => each.Replicas).Where(replica => replica.IsLocal);

    private static byte[] ValueOf(int write) => [.. Enumerable.Repeat((byte)write, 8_000)];
}
