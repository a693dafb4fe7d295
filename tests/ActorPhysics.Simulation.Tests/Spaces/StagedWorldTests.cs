using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Wire.ControlPlane;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>Plots that seeds reach too rarely, played by the shipped node and client in simulated time.</summary>
public sealed class StagedWorldTests
{
    private static readonly GroupId Group = SpaceRun.ConfigGroup;
    private static readonly TimeSpan ForGood = TimeSpan.FromHours(1);

    [Fact]
    public void A_replacement_does_not_get_the_id_that_an_abandoned_one_left_on_another_node() => StagedWorld.Play(new GroupShape(5), voters: 5, world =>
    {
        // Two neighbours, so that the second takes the place of the first in the list of members.
        int index = world.Leader.Index < 2 ? 2 : 0;
        (SimulatedNode first, SimulatedNode second) = (world.Run.Nodes[index], world.Run.Nodes[index + 1]);
        ReplicaId abandoned = WipeAndAwaitSuccessor(world, first);
        first.Crash();
        world.ChangeMembers([.. world.Configuration.Members.Where(member => member.Node != first.Node)]);
        first.Start(ProcessVersion.Same);

        ReplicaId successor = WipeAndAwaitSuccessor(world, second);

        Assert.NotEqual(abandoned, successor);
        world.Until(() => world.Configuration.Find(successor) is { Votes: true });
    });

    [Fact]
    public void A_wiped_founder_is_found_out_by_a_member_that_it_did_not_know_at_its_start() => StagedWorld.Play(new GroupShape(4), voters: 3, quiesces: true, plot: world =>
    {
        (SimulatedNode wiped, SimulatedNode newcomer) = (world.Leader, world.Run.Nodes.Single(node => node.Find(Group) is null));
        SimulatedNode[] others = [.. world.Run.Nodes.Except([wiped, newcomer])];
        (SimulatedNode restarted, SimulatedNode gone, ReplicaId lost) = (others[0], others[1], wiped.Subject!.Id);
        Add(world, newcomer, MemberRole.Voter);
        world.ChangeMembers([.. world.Configuration.Members.Where(member => member.Node != gone.Node)]);
        world.Run.Remove(gone);
        wiped.Crash();
        restarted.Crash();
        restarted.Start(ProcessVersion.Same);
        Task transfer = world.Connect(restarted).TransferLeadershipAsync(Group, restarted.Node);
        world.Until(() => transfer.IsCompleted);
        Assert.Same(restarted, world.Leader);

        wiped.Restore(new NodeDisk(wiped.Condition));
        wiped.Start(ProcessVersion.Same);

        world.Until(() => world.Configuration.Find(lost) is null);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_merge_wakes_an_idle_group_whose_leader_fell_silent(int shard) => StagedWorld.Play(new GroupShape(3), voters: 3, quiesces: true, plot: world =>
    {
        var control = new ControlClient(world.Connect([.. world.Run.Nodes]));
        world.Await(control.CreateSpaceAsync(world.Run.OtherSpace));
        world.Pass(TimeSpan.FromSeconds(10));
        ShardMap map = world.State.Spaces["other"].Map;
        GroupId idle = map.Shards[shard].Group;
        Assert.All(world.Run.ReplicasOf(idle), replica => Assert.True(replica.Actor!.IsQuiescent));

        world.Run.LeaderOf(idle)!.Node.Pause(ForGood);

        Assert.Equal(ControlOutcome.Done, world.Await(control.MergeAsync("other", map.Shards[0].Id, timeout: TimeSpan.FromSeconds(10))).Outcome);
    });

    [Fact]
    public void The_ends_of_a_broken_link_are_given_no_leadership_until_it_works() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        world.Await(new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 6 }));
        SimulatedNode[] ends = [.. world.Run.Nodes.Where(node => node != world.Leader)];
        bool Leads() => world.State.Groups.Keys.Any(group => ends.Contains(world.Run.LeaderOf(group)?.Node));
        var cut = world.Run.Cluster.Links.Cut(new Partition(default, 1 << ends[0].Index, 1 << ends[1].Index, BothWays: true, ForGood, Noticed: true));
        world.Pass(TimeSpan.FromSeconds(5));
        foreach (GroupId group in world.State.Groups.Keys)
        {
            Task transfer = world.Connect(world.Leader).TransferLeadershipAsync(group, world.Leader.Node);
            world.Until(() => transfer.IsCompleted);
        }

        world.Pass(TimeSpan.FromSeconds(30));
        Assert.False(Leads());

        world.Run.Cluster.Links.Mend(cut);
        world.Until(Leads);
    });

    [Fact]
    public void No_outage_begins_while_another_node_is_paused() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        var driver = (ConfigDriver)world.Run.Driver;
        Assert.True(driver.IsSound);

        world.Run.Nodes[0].Pause(ForGood);

        Assert.False(driver.IsSound);
    });

    [Fact]
    public void A_read_that_the_simulator_misdirects_to_a_silent_node_is_sent_again() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        var control = new ControlClient(world.Connect(world.Leader, misdirectedPercent: 100));
        world.Run.Nodes.First(node => node != world.Leader).Pause(ForGood);

        for (int read = 0; read < 20; read++)
        {
            Assert.Equal(3, world.Await(control.NodesAsync()).Length);
        }
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_space_that_is_created_just_after_two_nodes_died_serves(bool silently) => StagedWorld.Play(new GroupShape(5), voters: 5, world =>
    {
        foreach (SimulatedNode node in world.Run.Nodes.Where(node => node != world.Leader).Take(2))
        {
            Kill(node, silently);
        }

        ControlResult result = world.Await(new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(world.Run.OtherSpace));

        Assert.Equal(ControlOutcome.Done, result.Outcome);
    });

    [Fact]
    public void A_new_space_does_not_wait_for_a_node_that_its_quorums_can_spare() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        world.Run.Nodes.First(node => node != world.Leader).Pause(ForGood);

        ControlResult result = world.Await(new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(world.Run.OtherSpace));

        Assert.Equal(ControlOutcome.Done, result.Outcome);
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_client_outlives_its_only_configured_node(bool silently, bool isReliable) => StagedWorld.Play(new GroupShape(3), voters: 3, hasReliableClients: isReliable, plot: world =>
    {
        var control = new ControlClient(world.Connect(world.Leader));
        world.Await(control.NodesAsync());

        Kill(world.Leader, silently);

        Assert.Equal(3, world.Await(control.NodesAsync()).Length);
    });

    [Fact]
    public void A_client_that_reads_from_any_replica_outlives_its_only_configured_node() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        (ActorPhysicsClient client, byte[] query) = (world.Connect(world.Leader), ConfigCodec.Encode(new AskNodes()));
        world.Await(client.ReadAsync(Group, query, ReadLevel.Follower).AsTask());

        world.Leader.Pause(ForGood);

        Assert.Equal(Group, world.Await(client.ReadAsync(Group, query, ReadLevel.Follower).AsTask()).Frontier.Group);
    });

    [Fact]
    public void A_client_of_a_causal_space_outlives_its_configured_nodes() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        world.Await(new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(SpaceSettings.Causal("carts")));
        SimulatedNode[] configured = [.. world.Run.Nodes.Take(2)];
        var carts = new CausalSpaceClient(world.Connect(configured), "carts");
        world.Await(carts.UpdateAsync(CrdtUpdate.Increment("likes"), replicas: 3).AsTask());

        Array.ForEach(configured, node => node.Crash());

        Assert.Equal(1, world.Await(carts.ReadAsync(new CrdtQuery("likes")).AsTask()).Result.Number);
    });

    [Fact]
    public void A_client_whose_leader_stays_learns_the_nodes_that_join_its_group() => StagedWorld.Play(new GroupShape(1, Spares: 2), voters: 1, world =>
    {
        SimulatedNode founder = world.Leader;
        var control = new ControlClient(world.Connect(founder));
        world.Await(control.NodesAsync());
        foreach (SimulatedNode spare in world.Run.Nodes.Skip(1))
        {
            world.Run.Join(spare);
            world.Pass(TimeSpan.FromSeconds(3));
            Add(world, spare, MemberRole.Voter);
        }

        world.Await(control.NodesAsync());
        world.Pass(TimeSpan.FromSeconds(1));
        founder.Pause(ForGood);

        Assert.Equal(3, world.Await(control.NodesAsync()).Length);
    });

    [Theory]
    [InlineData(MemberRole.Learner)]
    [InlineData(MemberRole.Witness)]
    public void A_member_that_never_stands_learns_of_its_removal_when_its_group_has_left_all_nodes_that_it_knows(MemberRole role) => StagedWorld.Play(new GroupShape(5), voters: 2, world =>
    {
        SimulatedNode[] free = [.. world.Run.Nodes.Where(node => node.Find(Group) is null)];
        SimulatedNode[] founders = [.. world.Run.Nodes.Except(free)];
        Add(world, free[0], role);
        world.Pass(TimeSpan.FromSeconds(1));
        free[0].Crash();
        world.ChangeMembers([.. world.Configuration.Members.Where(member => member.Node != free[0].Node)]);
        world.ChangeMembers([Add(world, free[1], MemberRole.Voter), Add(world, free[2], MemberRole.Voter)]);
        world.Pass(TimeSpan.FromSeconds(30));
        Array.ForEach(founders, world.Run.Remove);

        free[0].Start(ProcessVersion.Same);

        world.Until(() => free[0].Subject!.Role == LineRole.Retired);
    });

    [Fact]
    public void A_node_that_leaves_can_give_its_place_to_a_former_member() => StagedWorld.Play(new GroupShape(4), voters: 3, world =>
    {
        ReplicaMover mover = ((ConfigDriver)world.Run.Driver).Mover;
        NodeId[] founders = [.. world.Configuration.Members.Select(member => member.Node)];
        NodeId other = world.Run.Nodes.Select(node => node.Node).Except(founders).Single();

        foreach (NodeId leaving in new[] { founders[0], other })
        {
            mover.Begin(Group, leaving);
            world.Until(() => mover.IsIdle);
        }

        Assert.Equal(2, mover.Moved);
        Assert.Equal(founders.Order(), world.Configuration.Members.Select(member => member.Node).Order());
    });

    [Fact]
    public void A_message_counts_only_from_the_node_of_its_sender() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        SimulatedNode[] followers = [.. world.Run.Nodes.Where(node => node != world.Leader)];
        MembershipInquiry inquiry = Inquiry(world, from: world.Leader.Subject!.Id, to: followers[0]);

        Assert.False(followers[0].Process!.Core.Inbox.TryDeliver(followers[1].Node, new(inquiry)));
        Assert.True(followers[0].Process!.Core.Inbox.TryDeliver(world.Leader.Node, new(inquiry)));
    });

    [Fact]
    public void A_replica_that_never_joined_does_not_hinder_one_with_its_id_on_another_node() => StagedWorld.Play(new GroupShape(5), voters: 3, world =>
    {
        SimulatedNode[] free = [.. world.Run.Nodes.Where(node => node.Find(Group) is null)];
        var next = new ReplicaId(world.Configuration.HighestReplica.Value + 1);
        world.Leader.Deliver(Inquiry(world, from: next, to: world.Leader, run: 7), free[0].Node);
        NodeId believedHome = world.Leader.Actor!.NodeOf(next);

        Assert.Equal(next, Add(world, free[1], MemberRole.Voter).Replica);
        Assert.Equal(default, believedHome);
    });

    [Fact]
    public void A_drain_names_the_replicas_that_it_does_not_move() => StagedWorld.Play(new GroupShape(4), voters: 4, world =>
    {
        var (control, progress) = (new ControlClient(world.Connect(world.Leader)), new Lines());
        world.Await(control.CreateSpaceAsync(world.Run.OtherSpace));

        Assert.Equal(ControlOutcome.Done, world.Await(control.DrainAsync(new NodeId(1), progress: progress)).Outcome);

        Assert.Equal(
            "n1 stays a member of group 'config'; before you turn it off for good, see 'actorphysics members 1 replace'",
            Assert.Single(progress, line => line.Contains("stays", StringComparison.Ordinal)));
    });

    private static MembershipInquiry Inquiry(StagedWorld world, ReplicaId from, SimulatedNode to, ulong run = 1) =>
        new(new Envelope(Group, world.Configuration.Incarnation, from, new ReplicaRun(run), to.Subject!.Id, LeaderEpoch.None));

    private static Member Add(StagedWorld world, SimulatedNode node, MemberRole role)
    {
        var member = new Member(new ReplicaId(world.Configuration.HighestReplica.Value + 1), node.Node, role);
        world.Run.Directory.Host(Group, member);
        world.ChangeMembers([.. world.Configuration.Members, member]);
        return member;
    }

    /// <summary>Returns before the leader has heard of the successor.</summary>
    private static ReplicaId WipeAndAwaitSuccessor(StagedWorld world, SimulatedNode node)
    {
        node.Crash();
        node.Restore(new NodeDisk(node.Condition));
        node.Start(ProcessVersion.Same);
        world.Until(() => node.Known.Count > 1);
        return node.Known[^1].Stream.Replica;
    }

    private static void Kill(SimulatedNode node, bool silently)
    {
        if (silently)
        {
            node.Pause(ForGood);
        }
        else
        {
            node.Crash();
        }
    }

    private sealed class Lines : List<string>, IProgress<string>
    {
        public void Report(string value) => Add(value);
    }
}
