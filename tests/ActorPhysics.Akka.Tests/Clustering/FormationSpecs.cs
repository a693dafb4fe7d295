using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Tests.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster;
using Akka.TestKit.TestActors;
using Akka.TestKit.Xunit2;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Akka.Tests.Clustering.AkkaClusters;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Clustering;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FormationSpecs
{
    [Fact]
    public async Task A_cold_start_needs_no_particular_founder()
    {
        await using var nodes = new HostedNodes();

        ActorSystem[] first = [.. (await Task.WhenAll(StartAsync(nodes, 2), StartAsync(nodes, 3))).Select(SystemOf)];

        await UntilOneClusterAsync(first);

        // Node 1 would form a cluster of its own if the others answered too late.
        await UntilOneClusterAsync([.. first, SystemOf(await StartAsync(nodes, 1, "akka.cluster.seed-node-timeout = 30 s"))]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Node_1_forms_a_cluster_alone_only_on_request_and_at_its_first_start(bool mayFormAlone)
    {
        const string FormsAlone = "actorphysics.node.forms-alone = on";
        await using var nodes = new HostedNodes();
        if (mayFormAlone)
        {
            IHost first = await StartAsync(nodes, 1, FormsAlone);
            await UntilOneClusterAsync(SystemOf(first));
            await first.StopAsync();
        }

        ActorSystem one = SystemOf(await StartAsync(nodes, 1, mayFormAlone ? FormsAlone : ""));
        await one.GetActorPhysics().Started;

        // Node 2 never answers. Node 1 asks it for several times the wait of a first seed node.
        var mute = (ExtendedActorSystem)ActorSystem.Create("hosted", $$"""
            akka { loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{nodes.Addresses[1].Split(':')[1]}} }
            """);
        using var kit = new TestKit(mute);
        mute.SystemActorOf(Props.Create(() => new ForwardActor(kit.TestActor)), ClusterJoiner.ActorName);
        for (int question = 0; question < 5; question++)
        {
            await kit.ExpectMsgAsync<string>(Patience);
        }

        Assert.Empty(Cluster.Get(one).State.Members);
        await UntilOneClusterAsync(one, SystemOf(await StartAsync(nodes, 3)));
    }

    [Fact]
    public async Task Health_names_the_members_of_another_Akka_cluster()
    {
        await using var nodes = new HostedNodes();
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(1, 3).Select(id => StartAsync(nodes, id, SeedAt(nodes, Math.Min(id, 2)))));

        await UntilAsync(async () => Health.OfCluster([.. (await SystemOf(hosts[1]).GetActorPhysics().Client.StatusAsync()).Select(report => report.Status).OfType<Wire.Requests.NodeStatus>()])
            .Problems.Count(problem => problem.Description.Contains("is in another Akka cluster than", StringComparison.Ordinal)) >= 2);

        await UntilAsync(async () => await HealthAsync(hosts[0], "ready") == HealthStatus.Degraded);
        await SystemOf(hosts[0]).Terminate();
        IHost again = await StartAsync(nodes, 1);
        await UntilOneClusterAsync(SystemOf(again), SystemOf(hosts[1]), SystemOf(hosts[2]));
        await Task.WhenAll(hosts.Skip(1).Append(again).Select(host => UntilAsync(async () => await HealthAsync(host, "ready") == HealthStatus.Healthy)));
    }

    [Fact]
    public async Task A_node_that_is_alone_in_its_cluster_ends_when_it_meets_a_larger_one()
    {
        await using var nodes = new HostedNodes();

        // Not under Akka.Hosting, which would set this process's exit code.
        ActorSystem alone = ActorSystem.Create("hosted", BootstrapSetup.Create()
            .WithConfig(global::ActorPhysics.Akka.Configuration.TypedOptions.Over(OptionsOf(nodes, 1), $"{Brisk}\n{SeedAt(nodes, 1)}")).WithActorPhysics(_ => { }));
        try
        {
            await UntilOneClusterAsync(alone);
            alone.GetActorPhysics().JoinCluster();
            IHost[] others = await Task.WhenAll(StartAsync(nodes, 2, SeedAt(nodes, 2)), StartAsync(nodes, 3, SeedAt(nodes, 2)));

            await alone.WhenTerminated.WaitAsync(Patience);

            Assert.IsType<CoordinatedShutdown.ClusterDowningReason>(CoordinatedShutdown.Get(alone).ShutdownReason);
            await UntilOneClusterAsync([.. others.Select(SystemOf)]);
        }
        finally
        {
            await alone.Terminate();
        }
    }

    private static string SeedAt(HostedNodes nodes, int node) => $"akka.cluster.seed-nodes = [\"akka.tcp://hosted@{nodes.Addresses[node - 1]}\"]";

    private static ActorPhysicsOptions OptionsOf(HostedNodes nodes, int id) =>
        new ActorPhysicsOptions { NodeId = id, Nodes = nodes.Addresses[..3], ConnectionString = nodes.DatabaseOf(id) }.AddGroup("main", "kv");

    private static Task<IHost> StartAsync(HostedNodes nodes, int id, string hocon = "") => nodes.StartAsync(OptionsOf(nodes, id), $"{Brisk}\n{hocon}");
}
