using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosts.Tests.Plugins;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using Akka.Actor;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>The buffers are far smaller than the bursts, and the clients report the first refusal.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BurstTests
{
    private const string SmallBuffers = """
        transport { max-frame-bytes = 9 MiB, outgoing-buffer-bytes = 9 MiB }
        protocol.max-uncommitted-bytes = 1 MiB
        """;

    private static readonly GroupId Main = new(1);

    [Theory]
    [BothHosts]
    [InlineData(Host.SeveralLoops)]
    public async Task Large_writes_reads_and_scans_are_all_served_on_one_connection(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, SmallBuffers).StartAsync();
        await using ActorPhysicsClient client = await ConnectAsync(cluster);
        var kv = new KvClient(client, Main);
        await kv.PutAsync("small", new byte[1]);

        await AllAsync(100, async i => await kv.PutAsync($"large{i}", ValueOf(i, 100_000)));
        await AllAsync(300, async i =>
        {
            Reply<KvResult> read = await kv.GetAsync($"large{i % 100}", i < 150 ? ReadLevel.Strong : ReadLevel.Follower);
            Assert.True(read.Result.Value!.Value.Span.SequenceEqual(ValueOf(i % 100, 100_000)));
        });
        await AllAsync(100, async _ => Assert.Equal(3, (await kv.RangeAsync(prefix: "large", limit: 3)).Result.Items.Length));

        Assert.Equal(0, client.GetCore().Spaces.LostConnections);
    }

    [Theory]
    [BothHosts]
    public async Task More_small_reads_than_a_connection_may_have_under_way_are_all_served(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, SmallBuffers).StartAsync();
        await using ActorPhysicsClient client = await ConnectAsync(cluster);
        var kv = new KvClient(client, Main);
        await kv.PutAsync("key", new byte[3000]);

        await AllAsync(10_000, async _ => Assert.Equal(3000, (await kv.GetAsync("key")).Result.Value?.Length));

        Assert.Equal(0, client.GetCore().Spaces.LostConnections);
    }

    [Fact]
    public async Task Commands_whose_results_exceed_what_a_session_keeps_are_all_answered()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, SmallBuffers).StartAsync();
        await using ActorPhysicsClient client = await ConnectAsync(cluster, overloadRetries: 10);
        var kv = new KvClient(client, Main);
        await kv.PutAsync("large", new byte[1_000_000]);

        await AllAsync(60, async _ =>
        {
            Assert.Equal(1_000_000, (await kv.PutIfAbsentAsync("large", new byte[1])).Result.Value?.Length);
            await kv.AddAsync("count", 1);
        });

        Assert.Equal("61"u8.ToArray(), (await kv.AddAsync("count", 1)).Result.Value?.ToArray());
    }

    [Theory]
    [BothHosts]
    public async Task Large_causal_reads_are_all_served_on_one_connection(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, $"{SmallBuffers}\nspaces = [{{ name = carts, mode = causal, replicas = 1 }}]").StartAsync();
        await using ActorPhysicsClient client = await ConnectAsync(cluster);
        var carts = new CausalSpaceClient(client, "carts");
        await carts.UpdateAsync(CrdtUpdate.Put("key", ValueOf(1, 100_000)));

        await AllAsync(200, async _ => Assert.Equal(100_000, (await carts.ReadAsync(new CrdtQuery("key"))).Result.Bytes.Length));

        Assert.Equal(0, client.GetCore().Spaces.LostConnections);
    }

    [Theory]
    [InlineData(Host.Akka)]
    [InlineData(Host.AkkaSql)]
    public async Task A_small_request_passes_a_burst_inside_an_Akka_cluster(Host host)
    {
        const string Large = "large", Small = "small";
        const string Groups = "groups = [{ id = 1, name = main, members = [1] }, { id = 2, name = config, machine = config, members = [1] }]";
        await using HostCluster cluster = await new HostCluster(host, nodes: 2, Groups)
            .StartAsync();
        ActorPhysicsClient client = cluster.SystemOf(2).GetActorPhysics().Client;
        var kv = new KvClient(client, Main);
        await WriteAsync(Large);
        await WriteAsync(Small);

        // Each answer has a position in the order of arrival, and each write one in the log.
        int arrived = 0;
        int[] reads = await BurstAsync(60, ReadAsync);
        Assert.InRange(reads[^1], 1, reads.Length - 21);

        ulong[] writes = await BurstAsync(40, WriteAsync);
        Assert.InRange(writes.Count(index => index > writes[^1]), 20, 40);

        // The client takes no answer until it has every request, so the burst cannot end while this thread stalls.
        Task<T[]> BurstAsync<T>(int count, Func<string, Task<T>> request)
        {
            lock (client.GetCore().Gate)
            {
                return Task.WhenAll([.. Enumerable.Repeat(Large, count).Append(Small).Select(request)]);
            }
        }

        async Task<ulong> WriteAsync(string key) =>
            (await kv.PutAsync(key, new byte[key == Large ? 500_000 : 1], CommandLine.Patience)).Coordinate.Index.Value;

        async Task<int> ReadAsync(string key)
        {
            await kv.GetAsync(key, timeout: CommandLine.Patience).ConfigureAwait(false);
            return Interlocked.Increment(ref arrived);
        }
    }

    [Fact]
    public async Task Actors_with_large_snapshots_save_and_recover_together()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, SmallBuffers).StartAsync();
        ActorSystem system = PluginSystem.Create(PluginSystem.Ours(cluster, "shards = 2"));
        try
        {
            await AllAsync(40, async i => await (await Entity.StartAsync(system, $"e{i}")).SaveAsync(ValueOf(i, 2 << 20)));
            await AllAsync(40, async i => Assert.Equal(ValueOf(i, 2 << 20), (byte[]?)(await Entity.StartAsync(system, $"e{i}")).Recovered.Snapshot?.Snapshot));
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static Task<ActorPhysicsClient> ConnectAsync(HostCluster cluster, int overloadRetries = 0) => ActorPhysicsClient.ConnectAsync(new ClientOptions
    {
        Nodes = [cluster.AddressOf(1)],
        RequestTimeout = CommandLine.Patience,
        ConnectTimeout = CommandLine.Patience,
        AttemptTimeout = CommandLine.Patience,
        MaxOverloadRetries = overloadRetries,
    });

    private static Task AllAsync(int count, Func<int, Task> each) => Task.WhenAll(Enumerable.Range(0, count).Select(each));

    private static byte[] ValueOf(int number, int bytes)
    {
        byte[] value = new byte[bytes];
        Array.Fill(value, (byte)number);
        return value;
    }
}
