using System.Buffers;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Tests;

/// <summary>Some questions to all nodes first wait only a second or two. Nothing may be concluded from the silence of that moment.</summary>
public sealed class StallTests
{
    private static readonly GroupConfiguration Founded = Groups.FoundedOnThreeNodes(new GroupId(7));

    [Fact]
    public async Task The_config_group_is_found_although_all_nodes_are_late()
    {
        await using FakeCluster cluster = WithLateHolders(3);
        await using ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { AttemptTimeout = TimeSpan.FromSeconds(1) });

        Assert.Equal(Founded.Group, await ConfigGroupAccess.FindGroupAsync(client.GetCore(), Waiting.Patience, CancellationToken.None));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_group_is_described_although_its_holders_are_late(int holders)
    {
        await using FakeCluster cluster = WithLateHolders(holders);
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        MembershipView view = await new MembershipClient(client, Founded.Group).DescribeAsync().Soon();

        Assert.Equal([1UL, 2UL, 3UL], view.Members.Select(member => member.Member.Node.Value));
    }

    [Fact]
    public async Task The_only_survivor_is_found_although_it_is_late()
    {
        await using FakeCluster cluster = WithLateHolders(1);
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        Assert.NotNull((await new RecoveryClient(client, Founded.Group).SurveyAsync().Soon()).Best);
    }

    [Fact]
    public async Task An_outbox_is_not_given_up_on_a_survey_that_began_before_the_deadline()
    {
        var clock = new JumpingClock();
        await using var cluster = new FakeCluster(nodes: 1);
        await using ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { Clock = clock });
        cluster.InterceptStatus = call => WriteTests.Answered(() =>
        {
            bool isFirst = clock.Lead == TimeSpan.Zero;
            clock.Lead = cluster.Options.RequestTimeout;
            call.Succeed(StatusOfHolder(call.Node, leads: !isFirst));
        });
        cluster.Intercept = call => WriteTests.Answered(() => call.Answer(ResponseOutcome.TooLarge));

        Task read = new OutboxClient(client, Founded.Group).ReadAsync();

        // Only the leader gives this answer.
        Assert.Equal(ResponseOutcome.TooLarge, (await Assert.ThrowsAsync<RequestRefusedException>(() => read.Soon())).Outcome);
    }

    /// <summary>Only the first nodes know the group, and each of them misses its first question.</summary>
    private static FakeCluster WithLateHolders(int holders)
    {
        var hasMissed = new HashSet<FakeNode>();
        return new FakeCluster
        {
            InterceptStatus = call =>
            {
                bool holds = call.Node.Id.Value <= (ulong)holders;
                if (holds && !hasMissed.Add(call.Node))
                {
                    call.Succeed(StatusOfHolder(call.Node));
                }

                return holds;
            },
        };
    }

    private static ReadOnlySpan<byte> StatusOfHolder(FakeNode node, bool leads = false)
    {
        var id = new ReplicaId(node.Id.Value);
        ReplicaRole role = leads ? ReplicaRole.Leader : ReplicaRole.Follower;
        var replica = new ReplicaStatus(
            id, node.Id, role, IsLocal: true, default, default, default, default, default, default, 0, StateHash: null, "");
        var group = new GroupStatus(
            Founded.Group, Founded.Incarnation, "config", Founded.Epoch, new LeaderEpoch(1), leads ? id : default, leads ? node.Id : default, "",
            [replica])
        {
            Configuration = Founded,
        };
        var status = new NodeStatus(node.Id, node.ClusterId, new ProcessRun(1), "fake", [group])
        {
            ConfigGroup = Founded.Group,
            Nodes = [new ClusterNodeStatus(node.Id, $"{node.Id}", $"{node.Address}")],
        };
        var output = new ArrayBufferWriter<byte>();
        status.WriteTo(output);
        return output.WrittenSpan;
    }

    private sealed class JumpingClock : TimeProvider
    {
        public TimeSpan Lead { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Lead.TotalSeconds * TimestampFrequency);
    }
}
