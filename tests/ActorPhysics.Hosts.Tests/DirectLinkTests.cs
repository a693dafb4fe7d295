using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>With two nodes, every write needs both.</summary>
[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DirectLinkTests : IDisposable
{
    private readonly CertificateMaker _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Writes_take_the_link_under_tls_also_after_a_restart_of_either_end()
    {
        await using TestCluster cluster = await StartAsync(node => Linked(node, $"node-{node}.test"));
        foreach (int restarted in (int[])[1, 2])
        {
            await cluster.KillAsync(restarted);
            await cluster.StartNodeAsync(restarted);
            await HostCluster.UntilAsync(() => WritesWithoutRemotingAsync(cluster));
        }
    }

    [Theory]
    [InlineData("node-2.test", "off")]
    [InlineData("node-7.test", "on")]
    public async Task Remoting_serves_a_node_that_has_no_link_or_the_wrong_certificate(string name, string link)
    {
        await using TestCluster cluster = await StartAsync(node => node == 1 ? Linked(node, "node-1.test") : $"{Linked(node, name)}\nactorphysics.node.direct-link = {link}");

        Assert.False(await WritesWithoutRemotingAsync(cluster));
        await HostCluster.UntilAsync(() =>
        {
            using var measurements = new Measurements();
            return Task.FromResult(measurements.Observe("direct_link.up", "2").Any(gauge => gauge.Value == 0));
        });
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Linked_nodes_split_a_shard_replace_a_lost_disk_and_take_a_backup()
    {
        await using HostCluster cluster = await new HostCluster(Host.Akka).StartAsync();
        await cluster.UntilRegisteredAsync();
        await UntilLinksToThirdAsync(1);
        await cluster.SucceedsAsync("spaces", "create", "names", "--ordered");
        await NamesAt(1).PutAsync("a", new byte[] { 1 }, CommandLine.Patience);
        await NamesAt(2).PutAsync("z", new byte[] { 2 }, CommandLine.Patience);
        await cluster.SucceedsAsync("split", "names", "1", "--at", "m");
        await ReplacedDiskTests.UntilHealedAsync(cluster, former: [], shards: 2);

        (GroupId, ReplicaId)[] former = [.. (await cluster.StatusAsync(3)).Groups
            .SelectMany(group => group.Replicas.Where(replica => replica.IsLocal).Select(replica => (group.Group, replica.Replica)))];
        await cluster.WipeAsync(3);
        await UntilLinksToThirdAsync(0);
        await cluster.StartAsync(3);
        await UntilLinksToThirdAsync(1);
        await ReplacedDiskTests.UntilHealedAsync(cluster, former, shards: 2);

        Assert.Empty((await new BackupClient(await cluster.ConnectAsync()) { RequiresComplete = true }.WriteAsync(Stream.Null)).Gaps);
        Assert.Equal(1, (await NamesAt(3).GetAsync("a", timeout: CommandLine.Patience)).Result.Value!.Value.Span[0]);
        Assert.Equal(2, (await NamesAt(3).GetAsync("z", timeout: CommandLine.Patience)).Result.Value!.Value.Span[0]);

        KvSpaceClient NamesAt(int node) => new(cluster.SystemOf(node).GetActorPhysics().Client, "names");

        static Task UntilLinksToThirdAsync(int up) => HostCluster.UntilAsync(() =>
        {
            using var measurements = new Measurements();
            return Task.FromResult(measurements.Observe("direct_link.up", "3").Count(link => link.Value == up) >= 2);
        });
    }

    [Fact]
    public async Task A_link_without_a_client_address_is_refused()
    {
        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => StartAsync(_ => "actorphysics.node.direct-link = on"));

        Assert.Contains("needs node.client-address", refusal.Message, StringComparison.Ordinal);
    }

    private static Task<TestCluster> StartAsync(Func<int, string> settings) => TestCluster.StartAsync(new TestClusterOptions
    {
        Nodes = 2,
        NodeConfig = node => $"actorphysics.groups = [ {{ id = 1, name = main, members = [1, 2] }} ]\n{settings(node)}",
    });

    private static async Task<bool> WritesWithoutRemotingAsync(TestCluster cluster)
    {
        await WriteAsync(cluster, CommandLine.Patience);
        foreach (int node in cluster.Running)
        {
            // The partition then cuts only Akka.Remote.
            cluster[node].Settings.Setup.Get<PhysicsSetup>().Value.AvoidsDirectLink = null;
        }

        await cluster.PartitionAsync(1);
        Exception? failure = await Record.ExceptionAsync(() => WriteAsync(cluster, TimeSpan.FromSeconds(2)));
        await cluster.HealAsync();
        return failure is null;
    }

    private static Task WriteAsync(TestCluster cluster, TimeSpan timeout) =>
        Task.WhenAll(cluster.Running.Select(node => new KvClient(cluster[node].GetActorPhysics().Client, new GroupId(1)).PutAsync($"{node}", new byte[] { 1 }, timeout).AsTask()));

    private string Linked(int node, string name)
    {
        TlsOptions files = _certificates.Issue($"node-{node}", [name]);
        return $$"""
            actorphysics.node { client-address = "127.0.0.1:0", direct-link = on }
            actorphysics.transport.tls {
              enabled = true, node-name-pattern = "node-{node}.test"
              certificate = {{Quoted.Hocon(files.CertificatePath)}}, key = {{Quoted.Hocon(files.KeyPath!)}}, ca = {{Quoted.Hocon(files.AuthorityPath)}}
            }
            """;
    }
}
