using System.Buffers;
using System.Diagnostics;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Tests;

[Trait("Pitfall", "45")]
public class RoutingTests
{
    [Fact]
    public async Task Client_follows_the_leadership_to_another_node()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteText("a").Soon();

        cluster.Elect(cluster.Nodes[1]);
        Assert.Equal("b=2", (await client.WriteText("b").Soon()).Text());
        cluster.Elect(cluster.Nodes[2]);
        Assert.Equal("c=3", (await client.WriteText("c").Soon()).Text());
    }

    [Fact]
    public async Task Client_finds_the_leader_among_nodes_that_give_no_status()
    {
        await using var cluster = new FakeCluster();
        cluster.InterceptStatus = call =>
        {
            call.Answer(ResponseOutcome.ResultTooLarge);
            return true;
        };
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        foreach (FakeNode leader in cluster.Nodes)
        {
            cluster.Elect(leader);
            Assert.Equal($"a={leader.Id.Value}", (await client.WriteText("a").Soon()).Text());
        }
    }

    [Fact]
    public async Task Client_survives_the_death_of_the_leader()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteText("a").Soon();

        cluster.Nodes[0].Kill();
        Task<Reply<ReadOnlyMemory<byte>>> duringElection = client.WriteText("b").AsTask();
        cluster.Elect(cluster.Nodes[1]);

        Assert.Equal("b=2", (await duringElection.Soon()).Text());
    }

    [Fact]
    public async Task Group_that_has_left_every_node_that_the_client_was_told_of_is_found_though_former_members_name_each_other()
    {
        await using var cluster = new FakeCluster();
        await using var fresh = new FakeNode(cluster, new NodeId(9));
        FakeNode[] former = [.. cluster.Nodes];
        cluster.Elect(fresh);
        cluster.InterceptStatus = call =>
        {
            if (call.Node == fresh)
            {
                return false;
            }

            // The one takes the next for the leader, round in a circle.
            FakeNode believed = former[(Array.IndexOf(former, call.Node) + 1) % former.Length];
            var retired = new ReplicaStatus(
                new ReplicaId(call.Node.Id.Value), call.Node.Id, ReplicaRole.Retired, IsLocal: true,
                default, default, default, default, default, default, LagEntries: 0, StateHash: null, StoppedBecause: "removed");
            var status = new NodeStatus(
                call.Node.Id, call.Node.ClusterId, new Wire.Handshake.ProcessRun(1), "fake",
                [new GroupStatus(
                    FakeCluster.Group, new GroupIncarnation(1), "kv", ConfigEpoch.Founding, new LeaderEpoch(1), new ReplicaId(believed.Id.Value), believed.Id,
                    believed.Address.ToString(), [retired])])
            {
                Nodes = [.. former.Append(fresh).Select(node => new ClusterNodeStatus(node.Id, node.Id.ToString(), node.Address.ToString()))],
            };
            var output = new ArrayBufferWriter<byte>();
            status.WriteTo(output);
            call.Succeed(output.WrittenSpan);
            return true;
        };
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        Assert.Equal("a=1", (await client.WriteText("a").Soon()).Text());
        Assert.Equal(fresh, cluster.UserCommands[^1].Node);
    }

    [Fact]
    public async Task Hint_that_leads_nowhere_is_dropped()
    {
        await using var cluster = new FakeCluster();
        await using var dead = new FakeNode(cluster, new NodeId(9));
        dead.Kill();
        bool isMisled = false;
        cluster.Intercept = call =>
        {
            if (!call.IsUserCommand || isMisled)
            {
                return false;
            }

            isMisled = true;
            cluster.AnswerNotLeader(call, dead);
            return true;
        };
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        Assert.Equal("a=1", (await client.WriteText("a").Soon()).Text());
        Assert.DoesNotContain(await client.StatusAsync().Soon(), report => report.Address == dead.Address);
    }

    [Fact]
    public async Task Deposed_node_that_still_takes_itself_for_the_leader_loses_to_the_newer_era()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { AttemptTimeout = TimeSpan.FromMilliseconds(200) });
        await client.WriteText("a").Soon();

        // The old leader is cut off from its peers: it takes commands and never answers them, and is sure to lead in its old epoch.
        FakeNode old = cluster.Nodes[0];
        cluster.InterceptStatus = call => call.Node == old && WriteTests.Answered(() => call.Answer(ResponseOutcome.Unavailable));
        cluster.Intercept = call => call.Node == old;
        cluster.Elect(cluster.Nodes[1]);

        Assert.Equal("b=2", (await client.WriteText("b").Soon()).Text());
        Assert.Equal(["a", "b"], cluster.Log);
    }

    [Fact]
    [Trait("Pitfall", "62")]
    public async Task Paused_leader_is_left_for_its_successor_with_everything_that_waits_for_it()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { AttemptTimeout = TimeSpan.FromMilliseconds(100) });
        await client.WriteText("a").Soon();

        cluster.Nodes[0].IsPaused = true;
        Task<Reply<ReadOnlyMemory<byte>>[]> all = Task.WhenAll(Enumerable.Range(0, 20).Select(i => client.WriteText($"b{i}").AsTask()));
        cluster.Elect(cluster.Nodes[1]);

        await all.Soon();
        Assert.Equal(21, cluster.Log.Count);
    }

    [Fact]
    public async Task Doubted_leader_that_stays_silent_does_not_delay_its_successor()
    {
        await using var cluster = new FakeCluster();
        var clock = new ManualClock();
        ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { Clock = clock, AttemptTimeout = TimeSpan.FromMilliseconds(500) });
        await FindLeaderAsync(client, cluster);
        cluster.Nodes[0].IsPaused = true;
        Task<Reply<ReadOnlyMemory<byte>>> waiting = client.WriteText("b").AsTask();
        cluster.Elect(cluster.Nodes[1]);
        await Waiting.Until(() => cluster.Nodes[0].Swallowed == 1);

        // Long enough to doubt; no time passes after that, so nothing can wait for the silent node to time out.
        clock.Advance(TimeSpan.FromMilliseconds(600));

        Assert.Equal("b=2", (await waiting.Soon()).Text());
        await client.DisposeAsync();
    }

    [Fact]
    public async Task Successor_of_a_paused_leader_is_found_soon_after_its_election()
    {
        await using var cluster = new FakeCluster();
        var clock = new ManualClock();
        ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { Clock = clock, AttemptTimeout = TimeSpan.FromSeconds(1) });
        FakeNode paused = cluster.Nodes[0];

        // What the first round asked the paused node stays open, and must not keep the next one waiting.
        Task<Reply<ReadOnlyMemory<byte>>> waiting = await DoubtAsync(client, cluster, clock);
        cluster.Elect(cluster.Nodes[1]);
        for (int passedMs = 300; passedMs < 380 && !waiting.IsCompleted; passedMs += 20)
        {
            int asked = paused.Swallowed;
            long began = Stopwatch.GetTimestamp();
            clock.Advance(TimeSpan.FromMilliseconds(20));

            // Nobody is asked while the search before is still on its way to its end.
            await Waiting.Until(() => waiting.IsCompleted || paused.Swallowed > asked || Stopwatch.GetElapsedTime(began).TotalMilliseconds > 1000);
        }

        Assert.Equal("b=2", (await waiting.Soon()).Text());
        await client.DisposeAsync();
    }

    [Fact]
    public async Task Who_is_told_of_a_newer_leader_goes_there_without_a_search()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        await FindLeaderAsync(client, cluster);
        int asked = 0;
        cluster.InterceptStatus = _ =>
        {
            Interlocked.Increment(ref asked);
            return false;
        };
        cluster.Elect(cluster.Nodes[1]);

        await client.WriteText("b").Soon();

        Assert.Equal(0, asked);
    }

    /// <summary>A search ends at the leader's answer. A jump of the clock would make a node seem silent whose answer is still under way.</summary>
    private static async Task FindLeaderAsync(ActorPhysicsClient client, FakeCluster cluster)
    {
        await client.WriteText("a").Soon();
        await Waiting.Until(() => cluster.Nodes.TrueForAll(node => cluster.Calls.Exists(call => call.Node == node && call.Kind == RequestKind.Status)));
        await client.StatusAsync().Soon();
    }

    /// <summary>The leader is paused, and a write waits for it; the first round of a search has found no other.</summary>
    private static async Task<Task<Reply<ReadOnlyMemory<byte>>>> DoubtAsync(ActorPhysicsClient client, FakeCluster cluster, ManualClock clock)
    {
        await FindLeaderAsync(client, cluster);
        FakeNode paused = cluster.Nodes[0];
        paused.IsPaused = true;
        cluster.Elect(null);
        Task<Reply<ReadOnlyMemory<byte>>> waiting = client.WriteText("b").AsTask();
        await Waiting.Until(() => paused.Swallowed == 1);
        clock.Advance(TimeSpan.FromMilliseconds(300));
        await Waiting.Until(() => paused.Swallowed == 2);
        return waiting;
    }

    [Fact]
    public async Task Nobody_is_asked_about_a_silent_leader_when_nobody_waits_for_it_any_more()
    {
        await using var cluster = new FakeCluster();
        var clock = new ManualClock();
        ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { Clock = clock, AttemptTimeout = TimeSpan.FromSeconds(1), RequestTimeout = TimeSpan.FromSeconds(1) });
        FakeNode paused = cluster.Nodes[0];
        Task<Reply<ReadOnlyMemory<byte>>> waiting = await DoubtAsync(client, cluster, clock);
        for (int passedMs = 300; passedMs < 1000; passedMs += 100)
        {
            await PassAsync(100);
        }

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => waiting.Soon());

        // A round that was under way may ask once more; a search that goes on would ask again and again.
        int asked = paused.Swallowed;
        for (int step = 0; step < 10 && paused.Swallowed <= asked + 1; step++)
        {
            await PassAsync(300);
        }

        Assert.InRange(paused.Swallowed, asked, asked + 1);

        // It would close its session if anybody led.
        await clock.RunUntilAsync(client.DisposeAsync().AsTask());

        async Task PassAsync(int milliseconds)
        {
            int before = paused.Swallowed;
            long began = Stopwatch.GetTimestamp();
            clock.Advance(TimeSpan.FromMilliseconds(milliseconds));
            await Waiting.Until(() => paused.Swallowed > before || Stopwatch.GetElapsedTime(began).TotalMilliseconds > 100);
        }
    }

    [Fact]
    public async Task While_there_is_no_leader_one_search_runs_however_many_wait()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteText("a").Soon();
        int commandsBefore = cluster.UserCommands.Count;
        cluster.Elect(null);
        int roundsAsked = 0;
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.InterceptStatus = _ =>
        {
            if (Interlocked.Increment(ref roundsAsked) == 30)
            {
                asked.SetResult();
            }

            return false;
        };

        Task<Reply<ReadOnlyMemory<byte>>[]> all = Task.WhenAll(Enumerable.Range(0, 200).Select(i => client.WriteText($"b{i}").AsTask()));
        await asked.Task.Soon();

        // A first burst may reach the old leader before it is known to be deposed; afterwards nobody is stormed.
        int misdirected = cluster.UserCommands.Count - commandsBefore;
        Assert.InRange(misdirected, 1, 200);
        Assert.Equal(misdirected, cluster.UserCommands.Skip(commandsBefore).Select(call => call.Sequence).Distinct().Count());

        cluster.Elect(cluster.Nodes[2]);
        await all.Soon();
        Assert.Equal(201, cluster.Log.Count);
    }

    [Fact]
    public async Task Group_that_no_node_hosts_is_reported_without_waiting_for_the_deadline()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync(o => o with { RequestTimeout = TimeSpan.FromHours(1) });
        var nowhere = new GroupId(77);

        var write = await Assert.ThrowsAsync<RequestRefusedException>(() => client.WriteAsync(nowhere, new byte[1]).Soon());
        var read = await Assert.ThrowsAsync<RequestRefusedException>(() => client.ReadAsync(nowhere, new byte[1], ReadLevel.Follower).Soon());

        Assert.Equal(ResponseOutcome.NoSuchGroup, write.Outcome);
        Assert.Equal(ResponseOutcome.NoSuchGroup, read.Outcome);
    }

    [Fact]
    public async Task Malformed_frame_ends_that_connection_and_the_request_goes_on()
    {
        await using var cluster = new FakeCluster();
        bool isFirst = true;
        cluster.Intercept = call => call.IsUserCommand && isFirst && WriteTests.Answered(() =>
        {
            isFirst = false;
            call.AnswerGarbage();
        });
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        Assert.Equal("a=1", (await client.WriteText("a").Soon()).Text());
        Assert.Equal(2, cluster.UserCommands.Count);
        Assert.True(cluster.Nodes[0].Accepted >= 2);
    }

    [Fact]
    public async Task Transfer_is_asked_of_the_leader_and_its_failure_is_reported_at_once()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        await client.TransferLeadershipAsync(FakeCluster.Group, new NodeId(3)).Soon();
        FakeCall call = Assert.Single(cluster.Calls, call => call.Kind == RequestKind.TransferLeadership);
        Assert.Equal(new NodeId(3), call.Target);
        Assert.Equal(cluster.Leader, call.Node);

        cluster.Intercept = call => call.Kind == RequestKind.TransferLeadership && WriteTests.Answered(() => call.Answer(ResponseOutcome.Unavailable));
        var failure = await Assert.ThrowsAsync<RequestRefusedException>(() => client.TransferLeadershipAsync(FakeCluster.Group, new NodeId(3)).Soon());
        Assert.Equal(ResponseOutcome.Unavailable, failure.Outcome);
    }

    [Fact]
    public async Task Status_tells_of_every_node_or_why_it_is_silent()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        cluster.Nodes[1].Kill();

        var reports = await client.StatusAsync(withStateHash: true).Soon();

        Assert.Equal(3, reports.Length);
        NodeReport silent = Assert.Single(reports, report => report.Status is null);
        Assert.Equal(cluster.Nodes[1].Address, silent.Address);
        Assert.NotEmpty(silent.Trouble);
        Assert.Contains(reports, report => report.Status?.Groups[0].LeaderNode == new NodeId(1));
        Assert.True(cluster.Calls.Last(call => call.Kind == RequestKind.Status).WithStateHash);
    }
}
