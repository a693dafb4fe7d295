using System.Collections.Concurrent;
using System.Text.Json;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Receivers;
using ActorPhysics.Samples.Banking;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>The sample bank is backed up under load, loses all its folders, and is restored on the other host.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BankBackupTests : IDisposable
{
    private static readonly string[] Accounts = [.. Enumerable.Range(0, 16).Select(number => $"{number}")];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-backup-");
    private readonly ConcurrentQueue<string> _paid = new();

    private string Saved => Path.Combine(_folder.FullName, "bank.backup");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(Host.Standalone, 3, Host.Akka, 1)]
    [InlineData(Host.Akka, 1, Host.Standalone, 3)]
    public async Task Money_is_conserved_and_no_payout_is_made_twice(Host from, int oldNodes, Host to, int newNodes)
    {
        using var store = new SqliteReceiptStore(Path.Combine(_folder.FullName, "receipts.db"));
        await store.PrepareAsync(CancellationToken.None);
        var payments = new DatabaseEffectDeliverer(new FencedReceiver(store, new ReceiverOptions()), "bank", (delivery, _, _) =>
        {
            _paid.Enqueue(ReferenceOf(delivery));
            return Task.FromResult(new EffectAnswer(201, "", default));
        });
        await BackUpUnderLoadAsync(from, oldNodes, payments);

        string target = Path.Combine(_folder.FullName, "restored");
        Assert.Equal(0, (await CommandLine.RunAsync("restore", Saved, "--data", target)).ExitCode);
        string text = await File.ReadAllTextAsync(Path.Combine(target, "restore.conf"));
        string settings = text[(text.IndexOf('{', StringComparison.Ordinal) + 1)..text.LastIndexOf('}')];
        var delivered = new ConcurrentDictionary<string, DeliveryResult>();
        await using HostCluster restored = await StartAsync(
            to, newNodes, settings, async delivery => delivered[ReferenceOf(delivery)] = await payments.DeliverAsync(delivery, CancellationToken.None));
        var bank = new Branch(await restored.ConnectAsync(), "bank");
        await bank.ApplyAsync(new OpenAccount("new", Audit.OpeningCents), CommandLine.Patience);
        await bank.TransferAsync(new Transfer("after", "new", Transfer.Outside, 1), CommandLine.Patience);

        Book[] books = await Task.WhenAll(Accounts.Append("new").Select(account => Book.ReadAsync(account, bank.QueryAsync)));
        Assert.Equal(books.Length * Audit.OpeningCents, books.Sum(book => book.Cents + book.PaidOutCents));
        ILookup<bool, Entry> entries = books.SelectMany(book => book.Entries).ToLookup(entry => entry.Other == Transfer.Outside);
        Assert.All(entries[false].GroupBy(entry => entry.Transfer), halves => Assert.Equal(2, halves.Count()));
        string[] payouts = [.. entries[true].Select(entry => entry.Transfer)];
        Assert.Superset(new HashSet<string> { _paid.First(), "after" }, payouts.ToHashSet());
        Assert.Empty(delivered);
        await restored.ReleaseAsync();
        await HostCluster.UntilAsync(() => Task.FromResult(payouts.All(payout => delivered.GetValueOrDefault(payout) == DeliveryResult.Delivered)));
        Assert.Equal(_paid.Distinct(), _paid);
        Assert.Empty(payouts.Except(_paid));
    }

    private static string ReferenceOf(EffectDelivery delivery) => JsonSerializer.Deserialize<Payout>(delivery.Effect.Payload.Span)!.Reference;

    private static Task<HostCluster> StartAsync(Host host, int nodes, string settings, Func<EffectDelivery, Task<DeliveryResult>> deliver) =>
        new HostCluster(host, nodes, $"transactions.in-doubt-after = 200 ms, group-defaults.members = [{string.Join(',', Enumerable.Range(1, nodes))}]\n{settings}")
        {
            Machines = (_, machines) => machines.Add("bank", () => new Bank()),
            Effects = (_, effects) => effects.Add("payments", (delivery, _) => deliver(delivery)),
        }.StartAsync();

    /// <summary>The old cluster makes its payouts and loses every answer, so the backup still owes all of them.</summary>
    private async Task BackUpUnderLoadAsync(Host host, int nodes, DatabaseEffectDeliverer payments)
    {
        await using HostCluster old = await StartAsync(host, nodes, "effects { min-backoff = 1 m, max-backoff = 1 m }", async delivery =>
        {
            await payments.DeliverAsync(delivery, CancellationToken.None);
            return DeliveryResult.Failed("the answer was lost");
        });
        ActorPhysicsClient client = await old.ConnectAsync();
        var space = new SpaceSettings { Name = "bank", Specification = "bank", InitialShards = 3, Replicas = nodes };
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).CreateSpaceAsync(space)).IsSo);
        var bank = new Branch(client, "bank");
        await Task.WhenAll(Accounts.Select(account => bank.ApplyAsync(new OpenAccount(account, Audit.OpeningCents), CommandLine.Patience)));
        using var closing = new CancellationTokenSource();
        Task load = Task.WhenAll(Enumerable.Range(0, 4).Select(
            number => new Teller(number, bank, Accounts.Length, seed: 1, CommandLine.Patience, paysOut: true).WorkAsync(closing.Token)));
        try
        {
            await HostCluster.UntilAsync(() => Task.FromResult(_paid.Count >= 3));
            await old.SucceedsAsync("backup", Saved);
        }
        finally
        {
            await closing.CancelAsync();
            await load;
        }
    }
}
