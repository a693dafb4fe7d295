using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

/// <summary>The client gets the same service from both hosts.</summary>
[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ClientTests
{
    private static readonly GroupId Main = new(1);

    [Theory]
    [BothHosts]
    public async Task A_client_that_knows_one_node_finds_the_others_and_outlives_it(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(1);
        var kv = new KvClient(client, Main);
        await kv.PutAsync("key", "before"u8.ToArray());
        await HostCluster.UntilAsync(async () => (await client.StatusAsync()).Count(report => report.Status is not null) == 3);
        string[] addresses = [.. Enumerable.Range(1, 3).Select(node => $"{cluster.AddressOf(node)}")];
        await HostCluster.UntilAsync(async () => (await client.StatusAsync())[0].Status?.Nodes.Select(node => node.Address).SequenceEqual(addresses) == true);

        await HostCluster.UntilLeadsAsync(client, Main, new NodeId(1));
        await cluster.KillAsync(1);

        Assert.Equal("before", await TextAsync(kv.GetAsync("key")));
        await kv.PutAsync("key", "after"u8.ToArray());
        await cluster.StartAsync(1);
        await HostCluster.UntilAsync(async () =>
        {
            ReplicaStatus[] replicas = [.. (await client.StatusAsync(withStateHash: true))
                .SelectMany(report => report.Status?.Groups ?? []).Where(group => group.Group == Main).SelectMany(group => group.Replicas).Where(replica => replica.StateHash is not null)];
            return replicas.Length == 3 && replicas.All(replica => replica.StateHash == replicas[0].StateHash);
        });
    }

    [Theory]
    [BothHosts]
    public async Task A_snapshot_read_sees_a_transaction_whole_and_no_later_write(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).NodesAsync()).Length == 3);
        await cluster.SucceedsAsync("spaces", "create", "names", "--split-at", "m");
        var names = new KvSpaceClient(client, "names");

        TransactionOutcome? both = null;
        await HostCluster.UntilAsync(async () => (both = await client.Transactions.ExecuteAsync([names.Put("ada", "1"u8.ToArray()), names.Put("zoe", "1"u8.ToArray())])).IsCommitted);
        (string Before, string After, string Other) seen = await client.ReadSnapshotAsync(
            async level =>
            {
                string before = await TextAsync(names.GetAsync("ada", level));
                await names.PutAsync("ada", Encoding.UTF8.GetBytes(before + "+"));
                return (before, await TextAsync(names.GetAsync("ada", level)), await TextAsync(names.GetAsync("zoe", level)));
            },
            notBefore: both!.Time);

        Assert.StartsWith("1", seen.Before, StringComparison.Ordinal);
        Assert.Equal((seen.Before, "1"), (seen.After, seen.Other));
    }

    [Theory]
    [BothHosts]
    public async Task A_node_counts_the_commands_that_it_applies(Host host)
    {
        var counts = new ConcurrentQueue<long>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is { Meter.Name: NodeMetrics.MeterName, Name: "actorphysics.commands.applied" })
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, count, _, _) => counts.Enqueue(count));
        listener.Start();
        await using HostCluster cluster = await new HostCluster(host, nodes: 1).StartAsync();
        var kv = new KvClient(await cluster.ConnectAsync(), Main);

        await Task.WhenAll(Enumerable.Range(0, 50).Select(key => kv.PutAsync($"{key}", "value"u8.ToArray()).AsTask()));

        await HostCluster.UntilAsync(() => Task.FromResult(counts.Sum() >= 50));
    }

    private static async Task<string> TextAsync(ValueTask<Reply<KvResult>> read) => Encoding.UTF8.GetString((await read).Result.Value.GetValueOrDefault().Span);
}
