using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CausalCommandTests
{
    [Fact]
    public async Task The_command_line_creates_updates_reads_and_draws_a_causal_space()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).NodesAsync()) is [{ Node.TakesReplicas: true }]);
        await cluster.SucceedsAsync("spaces", "create", "carts", "--mode", "causal", "--replicas", "1");
        await cluster.SucceedsAsync("update", "ada", "orset", "add", "milk", "--field", "items", "--space", "carts");
        await cluster.KillAsync(1);
        await cluster.StartAsync(1);
        await new CausalSpaceClient(await cluster.ConnectAsync(), "carts").UpdateAsync(CrdtUpdate.Increment("ada", 2).In("visits"));

        CliResult[] results = await Task.WhenAll(
            cluster.RunAsync("get", "ada", "--space", "carts"),
            cluster.RunAsync("get", "ada", "--space", "carts", "--level", "strong"),
            cluster.RunAsync("history", "--space", "carts", "--json"));

        Assert.Equal("""{"items":["milk"],"visits":2}""", results[0].Output.Trim());
        Assert.Equal(1, results[1].ExitCode);
        Assert.Contains("is a causal space", results[1].ToString(), StringComparison.Ordinal);
        Assert.Matches(@"n1  (\w{8}:1)  ada/items .*n1  (\w{8}:1)  ada/visits .*\(after \1\).*heads: \2", results[2].Output);
    }
}
