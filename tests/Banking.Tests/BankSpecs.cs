using ActorPhysics.Akka;
using ActorPhysics.Akka.Effects;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Samples.Banking.Tests;

/// <summary>
/// The bank on three real actor systems, which each spec starts anew. A busy machine can cause an election at any moment, so no spec assumes that a
/// node still leads.
/// </summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BankSpecs : TestKit, IAsyncLifetime
{
    private const string Settings = """
        actorphysics {
          groups = [ { id = 1, name = config, machine = config, members = [1, 2, 3] } ]
          spaces = [ { name = bank, machine = bank, sharding = ordered, shards = 2, split-keys = [ m ] } ]
          config { group = 1, report-interval = 200 ms }
          protocol.election-timeout { min = 1 s, max = 2 s }
        }
        akka.cluster.sharding.role = tellers
        akka.logger-startup-timeout = 3 m
        """;

    // Only a spec that fails waits this long.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly TestPayments _payments;
    private TestCluster _cluster = null!;
    private GroupId _annasGroup;

    public BankSpecs()
        : base("akka { loglevel = WARNING, logger-startup-timeout = 3 m, test.startup-timeout = 3 m }") => _payments = new TestPayments(TestActor);

    public async Task InitializeAsync()
    {
        await _payments.PrepareAsync();
        _cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Config = Settings,
            NodeConfig = node => node == 1 ? "akka.cluster.roles = [ tellers ]" : "akka.cluster.roles = []",
            Machines = (_, machines) => machines.Add("bank", () => new Bank(), BankJson.Default),
            Effects = (node, effects) => effects.Add("payments", (delivery, token) => _payments.SendAsync(new PayoutSent(node, delivery), token)),
            Timeout = Patience,
        });

        // The space is split at "m", so these accounts are in different groups.
        _annasGroup = (await AccountsAt(1).ApplyAsync(new OpenAccount("anna", 1000), Patience)).Coordinate.Group;
        await AccountsAt(1).ApplyAsync(new OpenAccount("zoe", 0), Patience);
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _payments.Dispose();
    }

    [Fact]
    public async Task A_transfer_between_two_groups_goes_through_the_shard_region()
    {
        IActorRef region = await NodeAt(1).ShardRegionAsync("bank", Patience);
        TransactionClient transactions = NodeAt(1).TransactionsThrough("bank", region);

        TransactionOutcome paid = await TransferAsync(transactions, new Transfer("T-1", "anna", "zoe", 700));
        TransactionOutcome overdrawn = await TransferAsync(transactions, new Transfer("T-2", "anna", "zoe", 700));

        Assert.True(paid.IsCommitted, paid.Detail);
        Assert.Equal((TransactionFate.Aborted, nameof(BankResult.BalanceTooLow)), (overdrawn.Fate, overdrawn.Detail));
        Assert.Equal((300, 700), (await BalanceAsync(2, "anna"), await BalanceAsync(3, "zoe")));
        await AwaitAssertAsync(RegionHasAnActorForEachGroupAsync, Patience);

        async Task RegionHasAnActorForEachGroupAsync()
        {
            CurrentShardRegionState state = await region.Ask<CurrentShardRegionState>(GetShardRegionState.Instance, Patience);
            Assert.Equal(2, state.Shards.Sum(shard => shard.EntityIds.Count));
        }
    }

    [Fact]
    public async Task A_deposed_leader_is_fenced_by_its_group_and_by_the_payment_service()
    {
        PayoutSent deposed = await OrderPayoutAsync();

        await _cluster.PartitionAsync(deposed.Node);
        PayoutSent successor = await ExpectSuccessorOfAsync(deposed);

        // Once the service has seen the token of a later epoch, it refuses what the deposed leader had sent.
        Assert.Equal(DeliveryOutcome.Delivered, (await _payments.ReceiveAsync(successor)).Outcome);
        Assert.Equal(DeliveryOutcome.Fenced, (await _payments.ReceiveAsync(deposed)).Outcome);

        // The majority spends the rest. The deposed leader can neither spend it again nor tell its old balance, however long it tries.
        Assert.Equal(BankResult.Done, (await AccountsAt(successor.Node).ApplyAsync(Withdraw("P-2", 600), Patience)).Result);
        TimeSpan briefly = TimeSpan.FromMilliseconds(500);
        await Assert.ThrowsAnyAsync<RequestException>(() => AccountsAt(deposed.Node).ApplyAsync(Withdraw("P-3", 600), briefly).AsTask());
        await Assert.ThrowsAnyAsync<RequestException>(() => BalanceAsync(deposed.Node, "anna", briefly));
        Assert.Equal(0, await BalanceAsync(successor.Node, "anna"));
    }

    [Fact]
    public async Task A_payout_leaves_the_outbox_once_although_its_leader_dies_before_the_answer()
    {
        PayoutSent first = await OrderPayoutAsync();
        Assert.Equal(DeliveryOutcome.Delivered, (await _payments.ReceiveAsync(first)).Outcome);

        await _cluster.KillAsync(first.Node);
        PayoutSent again = await ExpectSuccessorOfAsync(first);
        _payments.Release();

        var outbox = new GroupOutbox(await NodeAt(again.Node).GroupAsync(_annasGroup));
        await AwaitAssertAsync(async () => Assert.True(await outbox.ReadAsync() is { PendingCount: 0, DeadCount: 0 }), Patience);
        Assert.Equal(first.Delivery.IdempotencyKey, again.Delivery.IdempotencyKey);
        Assert.Equal([new Payout("P-1", "anna", 400)], await _payments.ReadPaidAsync());
        Assert.Equal(600, await BalanceAsync(again.Node, "anna"));
    }

    [Fact]
    public async Task The_config_actor_replaces_a_member_and_the_new_members_certify_the_next_commit()
    {
        var control = new ControlClient(NodeAt(1).Client);
        int added = await _cluster.AddNodeAsync();

        // The order only marks the node, and is safe to repeat. The config actor then changes the members of each group.
        await AwaitAssertAsync(async () => Assert.True((await control.DrainAsync(new NodeId(3), timeout: Patience)).IsSo), Patience);
        await _cluster.KillAsync(3);
        Reply<BankResult> reply = await AccountsAt(added).ApplyAsync(Withdraw("P-1", 400), Patience);

        Assert.Equal(600, await BalanceAsync(added, "anna"));
        await AwaitAssertAsync(NewMembersProveTheCommitAsync, Patience);

        async Task NewMembersProveTheCommitAsync()
        {
            GroupConfiguration configuration = (await NodeAt(added).ReplicaAsync(_annasGroup)).Configuration!;
            Assert.Equal([1, 2, added], configuration.Members.Where(member => member.Votes).Select(member => (int)member.Node.Value).Order());
            Assert.True(reply.ProvesItsCommit(configuration));
        }
    }

    private static Debit Withdraw(string id, long cents) => new(new Transfer(id, "anna", Transfer.Outside, cents));

    private PhysicsNode NodeAt(int node) => _cluster[node].GetActorPhysics();

    private MachineSpaceClient<BankCommand, BankResult, AuditQuery, AuditPage> AccountsAt(int node) =>
        NodeAt(node).MachineSpace(new Bank(), "bank", BankJson.Default);

    private async Task<long> BalanceAsync(int node, string account, TimeSpan? timeout = null) =>
        (await AccountsAt(node).QueryAsync(new AuditQuery(account, 0), timeout: timeout ?? Patience)).Result.Cents;

    /// <summary>The groups abort a transaction whose client stalls. That has no effect, so it is tried again.</summary>
    private async Task<TransactionOutcome> TransferAsync(TransactionClient transactions, Transfer transfer)
    {
        TransactionStep[] steps = [AccountsAt(1).Do(new Debit(transfer)), AccountsAt(1).Do(new Credit(transfer))];
        TransactionOutcome outcome = await transactions.ExecuteAsync(steps, Patience);
        for (int left = 10; left > 0 && outcome is { Fate: TransactionFate.Aborted, Reason: not AbortReason.Precondition }; left--)
        {
            outcome = await transactions.ExecuteAsync(steps, Patience);
        }

        return outcome;
    }

    private async Task<PayoutSent> OrderPayoutAsync()
    {
        await AccountsAt(1).ApplyAsync(Withdraw("P-1", 400), Patience);
        return await ExpectMsgAsync<PayoutSent>(Patience);
    }

    private ValueTask<PayoutSent> ExpectSuccessorOfAsync(PayoutSent earlier) =>
        FishForMessageAsync<PayoutSent>(sent => sent.Node != earlier.Node && earlier.Delivery.Token.IsOlderThan(sent.Delivery.Token), Patience);
}
