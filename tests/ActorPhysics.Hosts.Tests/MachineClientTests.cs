using ActorPhysics.Akka;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Samples.Banking;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MachineClientTests
{
    private const string Groups = "groups = [ { id = 1, name = vault, machine = bank, members = [1] }, { id = 2, name = config, machine = config, members = [1] } ]";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Theory]
    [BothHosts]
    public async Task A_machine_gives_its_client_types_and_keys_and_transactions_have_typed_results(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        PhysicsNode? physics = host == Host.Akka ? cluster.SystemOf(1).GetActorPhysics() : null;
        var vault = physics?.Machine(new Bank(), "vault") ?? client.Machine(new Bank(), new GroupId(1));
        var accounts = physics?.MachineSpace(new Bank(), "accounts") ?? client.MachineSpace(new Bank(), "accounts");
        await CreateSpaceAsync(client);
        await Task.WhenAll("abcdefgh".Select(name => accounts.ApplyAsync(new OpenAccount($"{name}", 10), Patience).AsTask()));

        Transaction transaction = client.Transactions.Begin();
        Assert.Equal(10, (await accounts.ReadAsync(transaction, new AuditQuery("a", 0))).Cents);
        Assert.Equal(-1, (await vault.ReadAsync(transaction, new AuditQuery("a", 0))).Cents);
        TransactionStep[] steps = [accounts.Do(new OpenAccount("y", 1)).WithoutResult(), vault.Do(new OpenAccount("a", 1)), accounts.Do(new OpenAccount("z", 1))];
        Array.ForEach(steps, transaction.Add);
        TransactionOutcome outcome = await transaction.CommitAsync();

        Assert.Equal((BankResult.Done, BankResult.Done), (vault.ResultOf(outcome, steps[1]), accounts.ResultOf(outcome, steps[2])));
        Assert.Throws<ArgumentException>(() => accounts.ResultOf(outcome, steps[0]));
        Assert.Throws<ArgumentException>(() => accounts.ResultOf(outcome, steps[1]));
        Assert.Throws<ArgumentException>(() => accounts.ResultOf(outcome, accounts.Do(new OpenAccount("x", 1))));
        await Assert.ThrowsAsync<InvalidOperationException>(async () => vault.ResultOf(await client.Transactions.ExecuteAsync(steps), steps[1]));
        await Assert.ThrowsAsync<InvalidOperationException>(() => accounts.QueryAsync(AuditQuery.Total).AsTask());
    }

    [Fact]
    public async Task The_client_of_an_actor_system_waits_for_its_space_until_it_is_cancelled()
    {
        await using HostCluster cluster = await StartAsync(Host.Akka);
        PhysicsNode physics = cluster.SystemOf(1).GetActorPhysics();
        var accounts = physics.MachineSpace(new Bank(), "accounts");
        using var cancellation = new CancellationTokenSource();
        Task cancelled = accounts.ApplyAsync(new OpenAccount("a", 1), Patience, cancellation.Token).AsTask();
        Task<Reply<BankResult>> waiting = accounts.ApplyAsync(new OpenAccount("a", 2), Patience, CancellationToken.None).AsTask();
        await Assert.ThrowsAsync<RequestRefusedException>(() =>
            physics.Client.MachineSpace(new Bank(), "accounts").ApplyAsync(new OpenAccount("a", 3), Patience, cancellation.Token).AsTask());

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await CreateSpaceAsync(await cluster.ConnectAsync());
        Assert.Equal(BankResult.Done, (await waiting).Result);
    }

    [Fact]
    public async Task A_reference_reports_an_unreadable_result_with_the_actors_reply()
    {
        await using HostCluster cluster = await StartAsync(Host.Akka);
        var vault = await cluster.SystemOf(1).GetActorPhysics().MachineAsync<BankCommand, AuditPage, AuditQuery, AuditPage>("vault");

        var failure = await Assert.ThrowsAsync<OperationException>(() => vault.ApplyAsync(new OpenAccount("a", 1), Patience));

        Assert.Equal((ResponseOutcome.BadRequest, true, false), (failure.Reply.Outcome, failure.MayHaveTakenEffect, failure.Reply.Result.IsEmpty));
    }

    private static Task<HostCluster> StartAsync(Host host) => new HostCluster(host, nodes: 1, Groups) { Machines = (_, machines) => machines.Add("bank", () => new Bank()) }.StartAsync();

    private static Task CreateSpaceAsync(ActorPhysicsClient client) => HostCluster.UntilAsync(async () =>
        (await new ControlClient(client).CreateSpaceAsync(new SpaceSettings { Name = "accounts", Specification = "bank", Replicas = 1, InitialShards = 2 })).IsSo);
}
