using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>A deployment changes what logged commands result in.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ChangedResultsTests : IAsyncLifetime
{
    private readonly TillBuild[] _builds = new TillBuild[4];
    private readonly ConcurrentQueue<long> _payouts = new();
    private TestCluster _cluster = null!;
    private ActorPhysicsClient _client = null!;

    private MachineClient<TillCommand, TillResult, int, long> Till => new(_client, TestCluster.FirstGroup, StateMachineCodecs<TillCommand, TillResult, int, long>.Json);
    private RecoveryClient Recovery => new(_client, TestCluster.FirstGroup);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(1, TillBuild.Fixed)]
    [InlineData(3, TillBuild.Fixed)]
    [InlineData(1, TillBuild.FixedWithNote)]
    public async Task After_a_crash_a_build_that_would_pay_a_refused_command_halts_and_can_be_rolled_back(int nodes, TillBuild build)
    {
        // The replay makes snapshots due, and none of them may keep the wrong state.
        await StartAsync(nodes);
        LogIndex entry = await RefuseAsync();

        await CrashIntoAsync(build, "snapshots.every-entries = 1");

        string reason = await HaltedAsync();
        Assert.Contains($"other results and effects for entry {entry.Value} (PayOut)", reason, StringComparison.Ordinal);
        Assert.Contains($"`actorphysics accept 1 {entry.Value} --nodes", reason, StringComparison.Ordinal);
        await CrashIntoAsync(TillBuild.First);
        await AssertAllHoldAsync(500);
        Assert.Empty(_payouts);
    }

    [Fact]
    public async Task Other_effects_with_the_same_results_halt_the_replay()
    {
        await StartAsync(1);
        await CheckedAsync((await Till.ApplyAsync(new PayOut(100))).Coordinate.Index);

        await CrashIntoAsync(TillBuild.OtherEffect);

        Assert.Contains("other effects for entry", await HaltedAsync(), StringComparison.Ordinal);
        Assert.DoesNotContain(200, _payouts);
    }

    [Fact]
    public async Task A_transaction_that_would_end_otherwise_halts_the_replay()
    {
        await StartAsync(1);
        await _client.Transactions.ExecuteAsync([Step(new PayIn(100)), Step(new PayOut(600))]);
        await CheckedAsync(LogIndex.Zero);

        await CrashIntoAsync(TillBuild.Fixed);

        Assert.Contains("PayOut in a transaction", await HaltedAsync(), StringComparison.Ordinal);
        Assert.Empty(_payouts);
    }

    [Fact]
    public async Task A_changed_vote_in_a_transaction_of_two_groups_cannot_be_accepted()
    {
        await StartAsync(1, "groups = [ { id = 1, name = till, machine = till }, { id = 2, name = other, machine = till } ]");
        await _client.Transactions.ExecuteAsync([Step(new PayIn(-7)), Step(new PayIn(7), group: 2)]);
        await CheckedAsync(LogIndex.Zero);
        await CrashIntoAsync(TillBuild.Stricter);
        string reason = await HaltedAsync();
        var entry = new LogIndex(ulong.Parse(reason.Split("for entry ")[1].Split(' ')[0], System.Globalization.CultureInfo.InvariantCulture));

        await AssertRefusedAsync(Recovery.AcceptResultsAsync(entry, force: true), "only some of its groups");

        Assert.Contains("cannot be accepted", reason, StringComparison.Ordinal);
        await CrashIntoAsync(TillBuild.First);
        await AssertAllHoldAsync(493);
    }

    [Fact]
    public async Task A_new_member_of_a_result_is_no_difference_under_an_old_or_a_new_leader()
    {
        await StartAsync(3);
        await RefuseAsync();
        await _cluster.KillAsync(3);
        _builds[3] = TillBuild.WithNote;
        await _cluster.StartAsync(3);

        foreach (int leader in (int[])[1, 3, 2])
        {
            await TestCluster.MakeLeaderAsync(_client, leader);
            await Till.ApplyAsync(new PayIn(1));
            await _client.Transactions.ExecuteAsync([Step(new PayIn(2)), Step(new PayIn(-2))]);
        }

        await CheckedAsync(LogIndex.Zero);
        await CrashIntoAsync(TillBuild.WithNote);
        await AssertAllHoldAsync(503);
        Assert.Equal(0, _cluster.Log.Count("than the log records"));
    }

    [Fact]
    public async Task A_replica_that_differs_takes_the_state_from_one_that_agrees()
    {
        await StartAsync(3);
        await RefuseAsync();
        int follower = (await _cluster.LeaderAsync() % 3) + 1;
        await _cluster.KillAsync(follower);
        _builds[follower] = TillBuild.Fixed;

        await _cluster.StartAsync(follower);

        await AssertAllHoldAsync(500);
        await _cluster.Log.SeesAsync("than the log records");
        await TestCluster.MakeLeaderAsync(_client, follower);
        await CrashIntoAsync(TillBuild.First, "", [.. _cluster.Running.Where(node => node != follower)]);
        await AssertAllHoldAsync(500);
        Assert.Empty(_payouts);
    }

    [Fact]
    public async Task A_member_that_joins_after_an_orderly_deployment_replays_nothing_of_the_earlier_build()
    {
        await StartAsync(2, "groups = [ { id = 1, name = till, machine = till, members = [1] } ]");
        await Till.ApplyAsync(new PayOut(500));
        await Task.WhenAll(_cluster.StopAsync(1), _cluster.StopAsync(2));
        Array.Fill(_builds, TillBuild.Fixed);
        await _cluster.StartAsync();

        await new MembershipClient(_client, TestCluster.FirstGroup).AddAsync(new NodeId(2));

        await AssertAllHoldAsync(500);
        Assert.Equal(0, _cluster.Log.Count("than the log records"));
    }

    [Fact]
    public async Task A_rolling_deployment_under_load_in_which_every_result_differs_loses_nothing()
    {
        await StartAsync(3);
        await TestCluster.MakeLeaderAsync(_client, 1);
        using var done = new CancellationTokenSource();
        long paid = 0;
        Task load = Task.Run(async () =>
        {
            while (!done.IsCancellationRequested)
            {
                await Till.ApplyAsync(new PayIn(1), cancellation: CancellationToken.None);
                Interlocked.Increment(ref paid);
            }
        }, CancellationToken.None);

        foreach (int node in (int[])[3, 2, 1])
        {
            await _cluster.StopAsync(node);

            // The others serve while it is away.
            long before = Interlocked.Read(ref paid);
            await TestCluster.UntilAsync(() => Task.FromResult(Interlocked.Read(ref paid) > before + 20));
            _builds[node] = TillBuild.Reworded;
            await _cluster.StartAsync(node);
            LogIndex end = (await Till.QueryAsync(0, cancellation: CancellationToken.None)).Frontier.Index;
            await TestCluster.UntilAsync(async () => (await _cluster.ReplicaAsync(node)).Applied >= end);
        }

        await done.CancelAsync();
        await load;
        await AssertAllHoldAsync(500 + paid);
    }

    [Fact]
    public async Task A_leader_logs_its_digests_before_it_hands_over()
    {
        await StartAsync(3, "result-check.delay = 10 s");
        int leader = await _cluster.LeaderAsync();
        LogIndex entry = (await Till.ApplyAsync(new PayOut(500))).Coordinate.Index;
        int successor = (leader % 3) + 1;
        await _cluster.KillAsync(successor);
        _builds[successor] = TillBuild.Fixed;
        await _cluster.StartAsync(successor);
        await TestCluster.UntilAsync(async () => (await _cluster.ReplicaAsync(successor)).Applied >= entry);

        // The successor finds out that it differs, and may refuse or give the lead back.
        await Record.ExceptionAsync(() => _client.TransferLeadershipAsync(TestCluster.FirstGroup, new NodeId((ulong)successor), TimeSpan.FromSeconds(5)));

        await Till.ApplyAsync(new PayIn(1));
        await AssertAllHoldAsync(501);
        Assert.Empty(_payouts);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task An_accepted_difference_is_in_the_log_and_leaves_all_replicas_with_one_state(int nodes)
    {
        await StartAsync(nodes);
        LogIndex entry = await RefuseAsync();
        await AssertRefusedAsync(Recovery.AcceptResultsAsync(entry), "agrees with the log");
        await CrashIntoAsync(TillBuild.Fixed);
        await HaltedAsync();
        await AssertRefusedAsync(Recovery.AcceptResultsAsync(entry.Next), $"differ in entry {entry.Value}");
        await AssertRefusedAsync(Recovery.QuarantineAsync(entry.Next, acceptLoss: true), "failed on no command");

        NodeId kept = await Recovery.AcceptResultsAsync(entry);

        await AssertAllHoldAsync(0);
        await TestCluster.UntilAsync(() => Task.FromResult(_payouts.Contains(500)));
        Assert.Equal(kept, await Recovery.AcceptResultsAsync(entry));
        await CrashIntoAsync(TillBuild.Fixed);
        await AssertAllHoldAsync(0);
    }

    [Fact]
    public async Task After_an_acceptance_the_new_effect_is_delivered_although_later_ones_were_before()
    {
        await StartAsync(1);
        LogIndex entry = await RefuseAsync();
        await Till.ApplyAsync(new PayIn(1000));
        await Till.ApplyAsync(new PayOut(1));
        await Till.ApplyAsync(new PayOut(2));
        await AllDeliveredAsync();
        await CrashIntoAsync(TillBuild.Fixed);
        await HaltedAsync();

        await Recovery.AcceptResultsAsync(entry);

        await AssertAllHoldAsync(997);
        await AllDeliveredAsync();
        Assert.Equal([1, 2, 500], _payouts.Distinct().Order());
    }

    [Fact]
    public async Task A_member_that_was_away_blocks_an_acceptance_unless_forced_and_then_gives_its_state_up()
    {
        await StartAsync(3);
        LogIndex entry = await RefuseAsync();
        await _cluster.KillAsync(3);
        await CrashIntoAsync(TillBuild.Fixed);
        await HaltedAsync();
        await AssertRefusedAsync(Recovery.AcceptResultsAsync(entry, timeout: TimeSpan.Zero), "");

        await Recovery.AcceptResultsAsync(entry, force: true);
        await _cluster.StartAsync(3);

        await AssertAllHoldAsync(0);
    }

    [Theory]
    [InlineData("warn", true)]
    [InlineData("off", false)]
    public async Task A_setting_lets_the_replica_go_on(string mode, bool warns)
    {
        await StartAsync(1);
        await RefuseAsync();

        await CrashIntoAsync(TillBuild.Fixed, $"result-check.mode = {mode}");

        await AssertAllHoldAsync(0);
        await TestCluster.UntilAsync(() => Task.FromResult(_cluster.Log.Count("goes on with its own state") == (warns ? 1 : 0)));
    }

    [Fact]
    public async Task A_log_without_digests_replays_as_before()
    {
        await StartAsync(1, "result-check.mode = off");
        await Till.ApplyAsync(new PayOut(500));

        await CrashIntoAsync(TillBuild.Fixed, "result-check.mode = halt");

        await AssertAllHoldAsync(0);
    }

    private static TransactionStep Step(TillCommand command, ulong group = 1) =>
        TransactionStep.Do(new GroupId(group), JsonSerializer.SerializeToUtf8Bytes(command, JsonPayload.Strict));

    private async Task StartAsync(int nodes, string settings = "")
    {
        _cluster = new TestCluster(nodes, $"{Nodes.Till.Group}\n{settings}", node => Nodes.Till.Register(_builds[node]))
        {
            Effects = new EffectDeliverers().Add("payouts", (delivery, _) =>
            {
                _payouts.Enqueue(BitConverter.ToInt64(delivery.Effect.Payload.Span));
                return Task.FromResult(DeliveryResult.Delivered);
            }),
        };
        await _cluster.StartAsync();
        _client = await _cluster.ConnectAsync();
        await Till.ApplyAsync(new PayIn(500));
    }

    /// <returns>The entry of a payout that the first build refuses and the fixed one would make.</returns>
    private async Task<LogIndex> RefuseAsync()
    {
        Reply<TillResult> reply = await Till.ApplyAsync(new PayOut(500));
        Assert.False(reply.Result.Accepted);
        await CheckedAsync(reply.Coordinate.Index);
        return reply.Coordinate.Index;
    }

    /// <summary>Waits until every replica has applied an entry with the digests so far: the idle leader's own, or else that of another command.</summary>
    private async Task CheckedAsync(LogIndex entry)
    {
        entry = entry == LogIndex.Zero ? (await Till.ApplyAsync(new PayIn(0))).Coordinate.Index.Previous : entry;
        foreach (int node in _cluster.Running)
        {
            await TestCluster.UntilAsync(async () => await _cluster.ReplicaAsync(node) is var replica && replica.Applied > entry && replica.Durable > entry);
        }
    }

    private async Task CrashIntoAsync(TillBuild build, string settings = "", int[]? nodes = null)
    {
        nodes ??= [.. _cluster.Running];
        await Task.WhenAll(nodes.Select(_cluster.KillAsync));
        Array.ForEach(nodes, node => _builds[node] = build);
        await Task.WhenAll(nodes.Select(node => _cluster.StartEditedAsync(node, settings)));
    }

    private Task AllDeliveredAsync() => TestCluster.UntilAsync(async () => (await new OutboxClient(_client, TestCluster.FirstGroup).ReadAsync()).PendingCount == 0);

    private async Task<string> HaltedAsync()
    {
        foreach (int node in _cluster.Running)
        {
            await TestCluster.UntilAsync(async () => (await _cluster.ReplicaAsync(node)) is { Role: ReplicaRole.Stopped, StoppedBecause.Length: > 0 });
        }

        return (await _cluster.ReplicaAsync(1)).StoppedBecause;
    }

    private async Task AssertAllHoldAsync(long balance)
    {
        Reply<long> read = await Till.QueryAsync(0);
        Assert.Equal(balance, read.Result);
        foreach (int node in _cluster.Running)
        {
            await TestCluster.UntilAsync(async () => await _cluster.ReplicaAsync(node) is { StoppedBecause: "" } replica && replica.Applied >= read.Frontier.Index
                && await BalanceOnAsync(_cluster[node]) == balance);
        }
    }

    private static Task<long> BalanceOnAsync(Node node) => node.OnLoopAsync(() =>
    {
        var answer = new ArrayBufferWriter<byte>();
        node.Core.Replicas.ActorOf(TestCluster.FirstGroup)!.Engine.State.Machine.Query("0"u8, answer);
        return JsonSerializer.Deserialize<long>(answer.WrittenSpan);
    });

    private static async Task AssertRefusedAsync(Task request, string reason) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<RequestRefusedException>(() => request)).Message, StringComparison.Ordinal);
}
