using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Links on which packets vanish. Whatever would end the fault late is ruled out, so no test depends on how fast the machine is.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SilentLinkTests
{
    [NetworkTheory]
    [BothHosts]
    public Task Nodes_replace_connections_that_never_deliver_again(Host host) =>
        StrandConnectionsAsync(host, host == Host.Akka ? PartitionedCluster.PatientResolver : "");

    [NetworkTheory]
    [InlineData(Host.Akka)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task Remoting_alone_replaces_connections_that_never_deliver_again(Host host) =>
        StrandConnectionsAsync(host, PartitionedCluster.RemotingAlone);

    [NetworkTheory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_request_makes_an_idle_group_replace_its_silent_leader_before_any_connection_times_out(Host host)
    {
        const string Akka = """
            actorphysics.transport.idle-timeout = 10 m
            akka.remote.transport-failure-detector.acceptable-heartbeat-pause = 10 m
            akka.remote.watch-failure-detector.acceptable-heartbeat-pause = 10 m
            akka.cluster.failure-detector.acceptable-heartbeat-pause = 10 m
            """;
        await using var cluster = new PartitionedCluster(host, host == Host.Akka ? Akka : "actorphysics.transport.idle-timeout = 10 m");
        await cluster.StartAllAsync();

        // A group that nobody has asked for anything falls silent as soon as its leader has committed.
        int leader = 0;
        await HostCluster.UntilAsync(async () =>
        {
            JsonNode status = JsonNode.Parse((await cluster.RunAsync("status", "--json")).Output)!;
            leader = (int?)status["groups"]!.AsArray().Single(group => (int)group!["group"]! == 1)!["leader"] ?? 0;
            return leader != 0;
        });

        cluster.Network.Isolate(leader);

        await WriteAsync(cluster);
    }

    [NetworkTheory]
    [InlineData(Host.Akka)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Remoting_replaces_silent_direct_links_before_their_idle_timeout(Host host)
    {
        await using var cluster = new PartitionedCluster(host, "actorphysics.transport.idle-timeout = 10 m");
        await cluster.StartAllAsync();
        await Eventually.HoldsAsync(() => Task.FromResult(cluster.Logs.AsSpan().Count("Connected with node") >= 6), () => cluster.Logs);

        cluster.Network.CutPort(PartitionedCluster.ClientPort, (1, 2), (1, 3), (2, 3));

        await WriteAsync(cluster);
        await cluster.UntilHealthyAsync();
        Assert.Contains("nothing arrived", cluster.Logs, StringComparison.Ordinal);
    }

    private static async Task StrandConnectionsAsync(Host host, string settings)
    {
        await using var cluster = new PartitionedCluster(host, settings);
        await cluster.StartAllAsync();

        cluster.Network.StrandConnections();

        await WriteAsync(cluster);
        await cluster.UntilHealthyAsync();
    }

    private static async Task WriteAsync(PartitionedCluster cluster)
    {
        CliResult written = await cluster.RunAsync("put", "key", "value", "--timeout", "60");
        Assert.True(written.ExitCode == 0, $"{written}\n{cluster.Logs}");
    }
}
