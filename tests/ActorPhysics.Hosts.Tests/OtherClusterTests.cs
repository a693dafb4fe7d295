using ActorPhysics.Akka.Testing;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Event;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Akka.Remote's handshake does not know <c>cluster.id</c>, so the node checks it.</summary>
public sealed class OtherClusterTests
{
    [Fact]
    public async Task An_Akka_node_of_the_old_cluster_cannot_register_with_the_restored_one()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Nodes = 1,
            NodeConfig = node => $$"""
                akka.loglevel = WARNING
                actorphysics {
                  cluster.id = {{(node == 1 ? "restored-1" : "old")}}
                  groups = [ { id = 1, name = config, machine = config, members = [1] } ]
                  config.group = 1
                }
                """,
        });
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef listener = cluster[1].ActorOf(actor => actor.Receive<Warning>(
            warning => warning.ToString().Contains("it belongs to another cluster", StringComparison.Ordinal), (_, _) => refused.TrySetResult()));
        Assert.True(cluster[1].EventStream.Subscribe(listener, typeof(Warning)));

        await cluster.AddNodeAsync();

        await refused.Task.WaitAsync(CommandLine.Patience);
    }
}
