using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Nodes.Upgrade;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Testing;
using Akka.TestKit.Xunit2;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Tests;

/// <summary>A new group has the quorum rule of its settings, and an existing one keeps its own on every node.</summary>
public sealed class QuorumRuleSpecs
{
    // Node 3 alone is a quorum.
    private const string Weighted = """
        actorphysics.groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3]
          quorum { kind = weighted, election = 3, commit = 3, weights { 1 = 1, 2 = 1, 3 = 3 } } } ]
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_new_group_runs_with_its_weights_and_refuses_to_start_without_them()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Weighted);
        await (await PhysicsCluster.CounterAsync(cluster[3])).ApplyAsync(new Add(5), Patience);
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2), cluster.KillAsync(3));

        cluster.Edit = "actorphysics.groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3] } ]";
        Assert.Contains("weighted", (await Assert.ThrowsAsync<PhysicsConfigurationException>(() => cluster.StartNodeAsync(3))).Message, StringComparison.Ordinal);
        await cluster.KillAsync(3);
        cluster.Edit = "";
        await cluster.StartNodeAsync(3);

        Assert.Equal(new Total(6, 2), (await (await PhysicsCluster.CounterAsync(cluster[3])).ApplyAsync(new Add(1), Patience)).Result);
        Assert.IsType<WeightedRule>(ActorPhysics.Get(cluster[3]).FoundingOf("counter").Quorums.Rule);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_group_keeps_its_rule_after_its_log_is_trimmed()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            1, "actorphysics.group-defaults.quorum { kind = flexible, election = 1, commit = 1 }\nactorphysics.snapshots.every-entries = 5");
        using var kit = new TestKit();
        for (int adds = 0; adds < 70; adds++)
        {
            await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), Patience);
        }

        await kit.AwaitAssertAsync(
            async () => Assert.NotEqual(LogIndex.Zero, (await ActorPhysics.Get(cluster[1]).GetStatusAsync()).Groups.Single().Replicas[0].TrimmedThrough), Patience);
        await cluster.KillAsync(1);
        await cluster.StartNodeAsync(1);

        Assert.Equal(new Total(71, 71), (await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), Patience)).Result);
        Assert.IsType<FlexibleRule>(ActorPhysics.Get(cluster[1]).FoundingOf("counter").Quorums.Rule);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task An_existing_group_keeps_its_majorities_also_on_a_node_that_lost_its_disk()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3);
        using var kit = new TestKit();
        await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(5), Patience);
        await cluster.KillAsync(3);
        await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), Patience);
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2));
        SqliteConnection.ClearAllPools();
        foreach (string file in Directory.GetFiles(Path.GetDirectoryName(cluster.DatabaseOf(3))!, "node-3.db*"))
        {
            File.Delete(file);
        }

        cluster.Edit = Weighted;
        await cluster.StartNodeAsync(3);
        Assert.Null((await ActorPhysics.Get(cluster[3]).ReplicaAsync(PhysicsCluster.Group)).Configuration);
        await cluster.StartNodeAsync(1);
        await cluster.StartNodeAsync(2);

        Assert.Equal(new Total(7, 3), (await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), Patience)).Result);
        await kit.AwaitAssertAsync(async () => Assert.NotEqual(LogIndex.Zero, (await ActorPhysics.Get(cluster[3]).ReplicaAsync(PhysicsCluster.Group)).Applied.Index), Patience);
        Assert.All(cluster.Running, node => Assert.IsType<MajorityRule>(ActorPhysics.Get(cluster[node]).FoundingOf("counter").Quorums.Rule));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_new_group_has_its_failure_model()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, "actorphysics.group-defaults.failure-model = crash-stop");
        await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(5), Patience);

        Assert.IsType<CrashStop>((await ActorPhysics.Get(cluster[1]).ReplicaAsync(PhysicsCluster.Group)).Configuration!.FailureModel);
    }

    [Theory]
    [InlineData("Unfounded Unfounded Unfounded", "Configured")]
    [InlineData("Unfounded Unfounded Unknown", "Unknown")]
    [InlineData("Unfounded Unfounded Unfounded Majority", "Majority")]
    [InlineData("Unfounded Unknown Configured", "Configured")]
    [InlineData("Unfounded Majority Configured", "Unknown")]
    public void An_empty_node_follows_a_running_replica_or_waits_for_all_founders(string answers, string rule) => Assert.Equal(
        Enum.Parse<RuleInForce>(rule),
        FoundingRules.Decide([new(1), new(2), new(3)], answers.Split(' ').Index().ToDictionary(each => new NodeId((ulong)each.Index + 1), each => Enum.Parse<RuleInForce>(each.Item))));

    [Fact]
    public void A_replica_of_an_earlier_release_stands_for_majorities_unless_it_belongs_to_another_cluster()
    {
        var incarnation = new GroupIncarnation(7);
        var replica = new ReplicaId(1);
        var starting = new ReplicaPicture(new NodeId(1), PhysicsCluster.Group, ReplicaId.None, 0, LineRole.Starting, default, default, default, default, null);
        ReplicaPicture running = starting with
        {
            Replica = replica,
            Configuration = GroupConfiguration.Create(
                PhysicsCluster.Group, incarnation, ConfigEpoch.Founding, [new Member(replica, new NodeId(1), MemberRole.Voter)], QuorumSystem.Majority([replica]), CrashRecovery.Instance),
        };

        Assert.Equal(RuleInForce.Unknown, FoundingRules.RuleIn(starting, incarnation));
        Assert.Equal(RuleInForce.Majority, FoundingRules.RuleIn(running, incarnation));
        Assert.Equal(RuleInForce.Unknown, FoundingRules.RuleIn(running, new GroupIncarnation(8)));
    }
}
