using ActorPhysics.Client;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class QuarantineTests : IAsyncLifetime
{
    private readonly bool[] _isFixed = new bool[5];
    private TestCluster _cluster = null!;
    private ActorPhysicsClient _client = null!;

    private MachineClient<string, string, string, string> Words => WordList.Of(_client);
    private RecoveryClient Recovery => new(_client, TestCluster.FirstGroup);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("")]
    [InlineData("snapshots.every-entries = 2")]
    public async Task A_quarantine_rebuilds_the_state_answers_waiting_clients_and_holds_under_fixed_code(string settings)
    {
        await StartAsync(3, $"{WordList.Group}, {settings}");
        Task<Reply<string>>[] writes = [Words.ApplyAsync("b").AsTask(), Words.ApplyAsync("poison").AsTask(), Words.ApplyAsync("b").AsTask()];
        LogIndex entry = await HaltedAsync(1, 2, 3);
        Assert.Contains($"`actorphysics quarantine 1 {entry.Value} --nodes 127.0.0.1:{_cluster.PortOf(2)}`", (await _cluster.ReplicaAsync(2)).StoppedBecause, StringComparison.Ordinal);
        Assert.All(await _client.StatusAsync(withStateHash: true), report => Assert.NotNull(report.Status));

        EntryOrdinal ordinal = await Recovery.QuarantineAsync(entry);

        await AssertRefusedAsync(writes[1], "quarantined");
        await Task.WhenAll(writes[0], writes[2]);
        Assert.Equal(ordinal, await Recovery.QuarantineAsync(entry));
        await AssertAllHoldAsync("a;b;b;");
        await RestartAsync(isFixed: true, 1, 2, 3);
        await AssertAllHoldAsync("a;b;b;");
    }

    [Fact]
    public async Task A_quarantine_needs_every_replica_works_after_restarts_and_reaches_a_later_member()
    {
        _isFixed[4] = true;
        await StartAsync(4, "groups = [ { id = 1, name = words, machine = words, members = [1, 2, 3] } ]");
        LogIndex entry = await PoisonAsync();
        await _cluster.StopAsync(3);
        await AssertRefusedAsync(Recovery.QuarantineAsync(entry, acceptLoss: true, TimeSpan.Zero), "node 3 does not answer");
        await _cluster.StartAsync(3);
        await RestartAsync(isFixed: false, 1, 2);

        await Recovery.QuarantineAsync(entry);
        await new MembershipClient(_client, TestCluster.FirstGroup).AddAsync(new NodeId(4));

        await AssertAllHoldAsync("a;");
    }

    [Fact]
    public async Task A_replica_with_fixed_code_takes_over_and_rules_the_quarantine_out()
    {
        await StartAsync(3);
        LogIndex entry = await PoisonAsync();
        int follower = (int)((await _cluster.GroupAsync(1)).LeaderNode.Value % 3) + 1;

        await RestartAsync(isFixed: true, follower);

        Assert.Equal("a;poison;b;", (await Words.ApplyAsync("b")).Result);
        await AssertRefusedAsync(Recovery.QuarantineAsync(entry, acceptLoss: true), $"node {follower} has applied");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_entry_that_was_applied_before_a_bad_deployment_is_quarantined_only_if_its_loss_is_accepted(bool haltedOnceBefore)
    {
        _isFixed[1] = !haltedOnceBefore;
        await StartAsync(1);
        await (haltedOnceBefore ? (Task)PoisonAsync() : Words.ApplyAsync("poison").AsTask());
        await RestartAsync(isFixed: true, 1);
        await AssertAllHoldAsync("a;poison;");
        await RestartAsync(isFixed: false, 1);
        LogIndex entry = await HaltedAsync(1);

        await AssertRefusedAsync(Recovery.QuarantineAsync(entry), "cannot rule out");
        await Recovery.QuarantineAsync(entry, acceptLoss: true);

        await AssertAllHoldAsync("a;");
    }

    [Fact]
    public async Task A_proposal_keeps_fixed_code_from_applying_the_entry_until_another_run_finishes_it()
    {
        await StartAsync(3);
        LogIndex entry = await PoisonAsync();
        await ProposeAsync(entry);

        await RestartAsync(isFixed: true, 1);

        await TestCluster.UntilAsync(async () => (await _cluster.ReplicaAsync(1)).StoppedBecause.Contains("not finished", StringComparison.Ordinal));
        await Recovery.QuarantineAsync(entry);
        await AssertAllHoldAsync("a;");
    }

    [Fact]
    public async Task A_proposal_is_cancelled_when_a_replica_that_missed_it_has_applied_the_entry()
    {
        await StartAsync(3);
        LogIndex entry = await PoisonAsync();
        await _cluster.StopAsync(3);
        await ProposeAsync(entry);
        await Task.WhenAll(_cluster.StopAsync(1), _cluster.StopAsync(2));
        Array.Fill(_isFixed, true);
        await _cluster.StartAsync(3);
        await TestCluster.UntilAsync(async () => (await _cluster.ReplicaAsync(3)).Applied >= entry);
        await Task.WhenAll(_cluster.StartAsync(1), _cluster.StartAsync(2));

        await AssertRefusedAsync(Recovery.QuarantineAsync(entry), "has applied");

        await AssertAllHoldAsync("a;poison;");
    }

    [Fact]
    public async Task A_quarantined_part_aborts_its_transaction_in_all_groups()
    {
        await StartAsync(1, "groups = [ { id = 1, name = words, machine = words }, { id = 2, name = more, machine = words } ]");
        Task<TransactionOutcome> transaction = _client.Transactions.ExecuteAsync(
            [TransactionStep.Do(new GroupId(2), "x"u8.ToArray()), TransactionStep.Do(TestCluster.FirstGroup, "poison"u8.ToArray())]);

        await Recovery.QuarantineAsync(await HaltedAsync(1));

        Assert.Equal(TransactionFate.Aborted, (await transaction).Fate);
        Assert.Equal("y;"u8.ToArray(), (await _client.WriteAsync(new GroupId(2), "y"u8.ToArray())).Result.ToArray());
        await AssertAllHoldAsync("a;");
    }

    [Fact]
    public async Task Each_failing_command_needs_its_own_quarantine_and_none_can_be_sent_as_a_command()
    {
        await StartAsync(1);
        byte[] confirm = new QuarantineOrder(QuarantineStep.Confirm, new LogIndex(3)).Encode();
        await AssertRefusedAsync(_client.OrderAsync(AddressOf(1), TestCluster.FirstGroup, CommandKind.Quarantine, confirm, CancellationToken.None), "only the leader");
        await AssertRefusedAsync(Recovery.QuarantineAsync(new LogIndex(999)), "no such entry");
        Task[] writes = [Words.ApplyAsync("poison 1").AsTask(), Words.ApplyAsync("poison 2").AsTask()];

        await Recovery.QuarantineAsync(await HaltedAsync(1));
        await Recovery.QuarantineAsync(await HaltedAsync(1));

        await Task.WhenAll(writes.Select(write => AssertRefusedAsync(write, "quarantined")));
        await AssertAllHoldAsync("a;");
    }

    private async Task StartAsync(int nodes, string settings = WordList.Group)
    {
        // The restarts are there to replay the log.
        _cluster = new TestCluster(nodes, $"{settings}\nsnapshots.stop-timeout = 0 s", node => WordList.Register(isBuggy: !_isFixed[node]));
        await _cluster.StartAsync();
        _client = await _cluster.ConnectAsync();
        await Words.ApplyAsync("a");
    }

    private async Task RestartAsync(bool isFixed, params int[] nodes)
    {
        await Task.WhenAll(nodes.Select(_cluster.StopAsync));
        Array.ForEach(nodes, node => _isFixed[node] = isFixed);
        await Task.WhenAll(nodes.Select(_cluster.StartAsync));
    }

    private async Task<LogIndex> PoisonAsync()
    {
        using var giveUp = new CancellationTokenSource();
        Task write = Words.ApplyAsync("poison", cancellation: giveUp.Token).AsTask();
        LogIndex entry = await HaltedAsync([.. _cluster.Running.Where(node => !_isFixed[node])]);
        await giveUp.CancelAsync();
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => write);
        return entry;
    }

    private async Task<LogIndex> HaltedAsync(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            await TestCluster.UntilAsync(async () => (await _cluster.ReplicaAsync(node)).Role == ReplicaRole.Stopped);
        }

        return (await _cluster.ReplicaAsync(nodes[0])).Applied.Next;
    }

    /// <summary>Leaves the log as a coordinator does that dies after its first step.</summary>
    private Task ProposeAsync(LogIndex entry) => TestCluster.UntilAsync(async () =>
    {
        byte[] order = new QuarantineOrder(QuarantineStep.Propose, entry).Encode();
        ReadOnlyMemory<byte>[] reports = await Task.WhenAll(_cluster.Running.Select(
            node => _client.OrderAsync(AddressOf(node), RequestKind.Quarantine, TestCluster.FirstGroup, order, Deadline.Long, CancellationToken.None)));
        return reports.All(report => QuarantineReport.Decode(report.Span)!.HoldsProposal);
    });

    private NodeAddress AddressOf(int node) => new("127.0.0.1", _cluster.PortOf(node));

    private async Task AssertAllHoldAsync(string text)
    {
        Reply<string> read = await Words.QueryAsync("all");
        Assert.Equal(text, read.Result);
        foreach (int node in _cluster.Running)
        {
            await TestCluster.UntilAsync(async () => await _cluster.ReplicaAsync(node) is { StoppedBecause: "" } replica && replica.Applied >= read.Frontier.Index);
        }

        IReadOnlyList<byte[]> states = await _cluster.SettledStatesAsync();
        Assert.All(states, state => Assert.Equal(states[0], state));
    }

    private static async Task AssertRefusedAsync(Task request, string reason) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<RequestRefusedException>(() => request)).Message, StringComparison.Ordinal);
}
