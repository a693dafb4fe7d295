using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Requests;
using Akka;
using Akka.Actor;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests;

/// <summary>One group of three actor systems: it elects, writes, reads, and goes on when one of them dies.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class GroupSpecs
{
    [Fact]
    [Trait("Seed", "4.3")]
    public async Task Three_systems_elect_a_leader_write_and_read_with_certificates()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);

        (Total total, OperationReply written) = await counter.ApplyAsync(new Add(5));
        (Total seen, OperationReply read) = await counter.QueryAsync(new AskTotal());

        Assert.Equal(new Total(5, 1), total);
        Assert.Equal(total, seen);
        GroupConfiguration founding = ActorPhysics.Get(cluster[1]).FoundingOf("counter");
        Assert.True(ProofCodec.ProveCommit(written.Proof.Span, founding) is { } proof && proof.Covers(written.Coordinate));
        Assert.NotNull(ProofCodec.ProveRead(read.Proof.Span, founding));
        Assert.Equal(ConsistencyLevel.StrongRead, read.Level);
    }

    [Fact]
    [Trait("Pitfall", "40")]
    public async Task A_command_that_was_given_up_before_it_was_sent_is_not_sent_later()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        await cluster.KillAsync(2);
        await cluster.KillAsync(3);

        // Nobody can commit anything, so there is no session that could number the command.
        OperationException givenUp = await Assert.ThrowsAsync<OperationException>(() => counter.ApplyAsync(new Add(100), TimeSpan.FromMilliseconds(50)));
        await cluster.StartNodeAsync(2);
        (Total total, _) = await counter.ApplyAsync(new Add(1), TimeSpan.FromSeconds(20));

        Assert.False(givenUp.MayHaveTakenEffect);
        Assert.Equal(new Total(1, 1), total);
    }

    [Fact]
    public async Task When_the_leaders_system_dies_another_one_leads_and_has_everything()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3);
        int leader = await cluster.LeaderAsync();
        int client = cluster.Running.First(node => node != leader);
        var counter = await PhysicsCluster.CounterAsync(cluster[client]);
        await counter.ApplyAsync(new Add(1));

        await cluster.KillAsync(leader);

        (Total total, _) = await counter.ApplyAsync(new Add(2));
        Assert.Equal(new Total(3, 2), total);
        Assert.NotEqual(leader, await cluster.LeaderAsync());
    }

    [Fact]
    [Trait("Pitfall", "45")]
    public async Task Clients_without_a_replica_find_the_group_though_each_of_its_nodes_was_down_once()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(4, "actorphysics.groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3] } ]");
        var counter = await PhysicsCluster.CounterAsync(cluster[4]);
        await counter.ApplyAsync(new Add(1));
        for (int node = 1; node <= 3; node++)
        {
            await cluster.KillAsync(node);
            await counter.ApplyAsync(new Add(1), TimeSpan.FromSeconds(20));
            await cluster.StartNodeAsync(node);
        }

        (Total total, _) = await counter.ApplyAsync(new Add(1), TimeSpan.FromSeconds(20));
        Assert.Equal(new Total(5, 5), total);
    }

    [Fact]
    public async Task A_system_that_comes_back_reads_its_journal_and_begins_a_new_incarnation()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, "actorphysics.snapshots.every-entries = 5");
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        for (int i = 0; i < 20; i++)
        {
            await counter.ApplyAsync(new Add(1));
        }

        await cluster.KillAsync(2);
        await counter.ApplyAsync(new Add(1));
        await cluster.StartNodeAsync(2);
        (Total total, _) = await counter.ApplyAsync(new Add(1));

        Assert.Equal(new Total(22, 22), total);
        using var kit = new TestKit(cluster[2]);
        await kit.AwaitAssertAsync(
            async () =>
            {
                ReplicaPicture[] pictures = await Task.WhenAll(cluster.Running.Select(node => ActorPhysics.Get(cluster[node]).ReplicaAsync(PhysicsCluster.Group)));
                Assert.Equal(2UL, pictures[1].Incarnation);
                Assert.Equal(pictures[0].Applied, pictures[1].Applied);
                Assert.Equal(pictures[0].Digest, pictures[1].Digest);
            },
            TimeSpan.FromSeconds(20));
    }

    [Fact]
    [Trait("Seed", "7.2")]
    public async Task A_replica_whose_machine_throws_is_stopped_alone_and_keeps_its_journal()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3);
        int leader = await cluster.LeaderAsync();
        int victim = cluster.Running.First(node => node != leader);
        cluster.IsPoison = (node, amount) => node == victim && amount == 13;
        using var kit = new TestKit(cluster[victim]);
        cluster[victim].EventStream.Subscribe(kit.TestActor, typeof(ReplicaEnded));
        var counter = await PhysicsCluster.CounterAsync(cluster[leader]);

        await counter.ApplyAsync(new Add(13));

        ReplicaEnded ended = await kit.ExpectMsgAsync<ReplicaEnded>(TimeSpan.FromSeconds(10));
        Assert.False(ended.MayReturn);
        Assert.Contains("StateMachineTotal", ended.Reason, StringComparison.Ordinal);
        (Total total, _) = await counter.ApplyAsync(new Add(1));
        Assert.Equal(new Total(14, 2), total);
        Assert.Contains("StateMachineTotal", (await ActorPhysics.Get(cluster[victim]).ReplicaAsync(PhysicsCluster.Group)).EndedBecause, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_system_that_ends_in_coordination_hands_its_leadership_over()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, $"actorphysics.{SteadyLeader.Settings}");

        // After a commit the leader knows a follower that is connected and up to date.
        await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1));
        int leader = await cluster.LeaderAsync();
        LineRole? afterwards = null;
        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(cluster[leader]);
        shutdown.AddTask(CoordinatedShutdown.PhaseServiceUnbind, "look", async () =>
        {
            // Everything still runs: only the leader itself can have given its office away.
            afterwards = (await ActorPhysics.Get(cluster[leader]).ReplicaAsync(PhysicsCluster.Group)).Role;
            return Done.Instance;
        });

        await shutdown.Run(CoordinatedShutdown.ClrExitReason.Instance).WaitAsync(TimeSpan.FromSeconds(20));

        Assert.Equal(LineRole.Follower, afterwards);
        await cluster.KillAsync(leader);
        Assert.NotEqual(leader, await cluster.LeaderAsync());
    }
}
