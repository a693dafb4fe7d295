using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Event;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Akka.Remote's handshake does not know <c>cluster.id</c> or <c>node.id</c>, so the node checks them.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OtherClusterTests
{
    [Fact]
    public async Task An_Akka_node_of_the_old_cluster_can_neither_register_with_the_restored_one_nor_use_it()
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
        Task refused = LogsAsync<Warning>(cluster[1], "it belongs to another cluster");

        await cluster.AddNodeAsync();

        await refused;
        ActorPhysicsClient client = cluster[2].GetActorPhysics().Client;
        await HostCluster.UntilAsync(async () =>
        {
            RequestException failure = await Assert.ThrowsAnyAsync<RequestException>(() => client.ReadAsync(new GroupId(1), new byte[1], timeout: TimeSpan.FromMilliseconds(500)).AsTask());
            return failure.Message.Contains("restored from a backup, its data went back", StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task A_duplicate_on_its_own_database_is_refused_until_the_node_is_gone()
    {
        string database = "";
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Nodes = 2,
            NodeConfig = _ => $$"""
                actorphysics {
                  groups = [ { id = 1, name = config, machine = config, members = [1] } ]
                  config { group = 1, report-interval = 200 ms }
                  {{database}}
                }
                """,
        });
        var control = new ControlClient(cluster[1].GetActorPhysics().Client);
        await HostCluster.UntilAsync(IsOriginalListedAsync);
        Task refused = LogsAsync<Error>(cluster[1], "Duplicate node id");

        database = $"journal.connection-string = {Quoted.HoconDataSource(cluster.DatabaseOf(3))}";
        await cluster.StartDuplicateAsync(2);

        await refused;
        Assert.True(await IsOriginalListedAsync());
        await cluster.KillAsync(2);
        await HostCluster.UntilAsync(async () => !await IsOriginalListedAsync());

        async Task<bool> IsOriginalListedAsync() =>
            (await control.NodesAsync()).Any(known => known.Node.Address == $"127.0.0.1:{cluster.AddressOf(2).Port}");
    }

    private static Task LogsAsync<TEvent>(ActorSystem system, string text)
        where TEvent : LogEvent
    {
        var logged = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef listener = system.ActorOf(actor => actor.Receive<TEvent>(line => line.ToString().Contains(text, StringComparison.Ordinal), (_, _) => logged.TrySetResult()));
        Assert.True(system.EventStream.Subscribe(listener, typeof(TEvent)));
        return logged.Task.WaitAsync(CommandLine.Patience);
    }
}
