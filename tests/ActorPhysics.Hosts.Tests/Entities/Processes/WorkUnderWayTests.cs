using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

/// <summary>An operator puts entities back to before a charge whose answer they have yet to handle.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class WorkUnderWayTests
{
    private const string Settings = "effects { max-backoff = 500 ms, max-attempts = 100000 }\ngroup-defaults.members = [1]";

    private readonly ConcurrentQueue<string> _keys = [];

    [Theory]
    [BothHosts]
    public async Task A_repeated_charge_is_neither_refunded_nor_credited_twice(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, Settings)
        {
            Machines = (_, machines) => machines.AddEntity<Order>("order").AddEntity<Wallet>("wallet"),
            Effects = (_, effects) => effects.AddService<Debit, string>("cards", (_, key, _) =>
            {
                _keys.Enqueue(key);
                return Task.FromResult("receipt");
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        string backup = Path.Combine(cluster.Folder, "night.backup");
        await cluster.SucceedsAsync("outbox", "pause", "cards");
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await entities.Get<Order>("a").AskAsync(new Begin());
        await entities.Get<Wallet>("a").AskAsync(new Begin());
        await cluster.SucceedsAsync("backup", backup);

        // The order's call stays pending, and the wallet's answer stays queued.
        await cluster.SucceedsAsync("outbox", "resume", "--timers");
        await entities.States<OrderState>().WaitUntilAsync("a", order => order.Step == "Collect").WaitAsync(CommandLine.Patience);
        await entities.States<WalletState>().WaitUntilAsync("a", wallet => wallet.HasCharged).WaitAsync(CommandLine.Patience);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await entities.Get<Wallet>("a").AskAsync(new Break());
        await PutBackAsync(cluster, "order", backup);
        await cluster.SucceedsAsync("outbox", "resume", "cards");
        await HostCluster.UntilAsync(async () => _keys.Count >= 2 && await PendingAsync(cluster, "cards") == 0);
        await PutBackAsync(cluster, "wallet", backup);
        await HostCluster.UntilAsync(async () => await PendingAsync(cluster, "$entity") == 0);
        Assert.Contains("A put-back has undone", await cluster.SucceedsAsync("outbox", "--dead"), StringComparison.Ordinal);
        Assert.Contains("1 stay dead", (await cluster.RunAsync("outbox", "requeue", "--all")).Output, StringComparison.Ordinal);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");

        OrderState order = await entities.States<OrderState>().WaitForEndAsync("a").WaitAsync(CommandLine.Patience);
        await HostCluster.UntilAsync(async () => _keys.Count >= 4 && await PendingAsync(cluster) == 0);
        WalletState wallet = (await entities.States<WalletState>().GetAsync("a"))!;
        Assert.Equal(("Paid", 0, 1, 2), (order.Step, order.Refunds, wallet.Credits, _keys.Distinct().Count()));
        Assert.DoesNotContain("wallet", await cluster.SucceedsAsync("outbox", "--dead"), StringComparison.Ordinal);
    }

    private static async Task<long> PendingAsync(HostCluster cluster, string? only = null) =>
        JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray()
            .Where(queue => only is null || (string)queue!["name"]! == only)
            .Sum(queue => (long)queue!["pending"]!);

    private static async Task PutBackAsync(HostCluster cluster, string type, string backup)
    {
        string lines = Path.Combine(cluster.Folder, $"{type}.jsonl");
        await File.WriteAllTextAsync(lines, await cluster.SucceedsAsync("entities", "export", type, "--backup", backup));
        await cluster.SucceedsAsync("entities", "import", lines, "--force");
    }

    internal sealed record Begin;

    internal sealed record Due;

    internal sealed record Break;

    internal sealed record Debit : IRequest<string>;

    internal sealed class OrderState : ProcessState
    {
        public int Refunds { get; set; }
    }

    internal sealed class WalletState
    {
        public bool HasCharged { get; set; }

        public bool IsBroken { get; set; }

        public int Credits { get; set; }
    }

    internal sealed class Order : Process<OrderState>
    {
        public void Handle(Begin _) => MoveTo(Wait);

        public void Handle(Answer<Debit, string> _) => State.Refunds++;

        private Step Wait() => After(TimeSpan.FromMilliseconds(1), then: Collect);

        private Step Collect() => Call("cards", new Debit(), then: Paid);

        private Step Paid(Answer<Debit, string> _) => End();
    }

    internal sealed class Wallet : Entity<WalletState>
    {
        public void Handle(Begin _) => SetTimer("top up", TimeSpan.Zero, new Due());

        public void Handle(Due _)
        {
            State.HasCharged = true;
            Call("cards", new Debit());
        }

        public void Handle(Break _) => State.IsBroken = true;

        public void Handle(Answer<Debit, string> _) =>
            State.Credits += State.IsBroken ? throw new InvalidOperationException("It is broken.") : 1;
    }
}
