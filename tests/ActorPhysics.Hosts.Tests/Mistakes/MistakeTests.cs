using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Simulation.TestKit;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests.Mistakes;

/// <summary>Makes ordinary mistakes in a small machine and shows where each is caught. None ends with a wrong answer from a healthy cluster.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MistakeTests
{
    private const string SoonSnapshots = "snapshots.every-entries = 2";
    private static readonly GroupId Shop = new(1);

    private static readonly Dictionary<string, Mistake> Table = new(StringComparer.Ordinal)
    {
        ["none"] = new() { Nodes = 3, Settings = SoonSnapshots },
        ["a new id in the state"] = new("\"sold\"", "Guid.NewGuid().ToString()")
        { Compiler = "AP0002", TestKit = "capture different states", Health = "no state is that of most, since index", Nodes = 3 },
        ["a clock in the state"] = new("\"sold\"", "System.Diagnostics.Stopwatch.GetTimestamp().ToString()")
        { Compiler = "AP0001", TestKit = "capture different states", Health = "states differ", Nodes = 3 },
        ["a random result, with the halt turned off"] = new("return ++_orders", "return ++_orders + Random.Shared.Next()")
        { Compiler = "AP0002", TestKit = "On a second instance", Health = "differed from the log's digests", Nodes = 3, Settings = "result-check.mode = warn" },
        ["Fork shares an object"] = new("new Books { Cents = _books.Cents, Note = _books.Note }", "_books")
        { Compiler = "AP0009", TestKit = "changes the original" },
        ["Fork returns this"] = new("Fork() => new Shop", "Fork() => this; private Shop Copy() => new Shop")
        { Compiler = "AP0009", TestKit = "changes the original" },
        ["Fork throws"] = new("Fork() => new Shop", "Fork() => throw new NotImplementedException(); private Shop Copy() => new Shop")
        { TestKit = "Fork threw" },
        ["Query changes the state"] = new("query) => _books.Cents", "query) => _books.Cents--")
        { Compiler = "AP0006", TestKit = "changes the state", Health = "changed Shop._books" },
        ["Capture forgets a field"] = new("Saved(_books, _orders)", "Saved(_books)")
        { Compiler = "AP0007", TestKit = "Shop._orders", Health = "Shop._orders", Settings = SoonSnapshots },
        ["both forget a field"] = new("Saved(_books, _orders)", "Saved(_books)", "_orders = saved.Orders;", "")
        { Compiler = "AP0007", TestKit = "Shop._orders", Health = "Shop._orders", Settings = SoonSnapshots },
        ["Restore forgets a field"] = new("_orders = saved.Orders;", "")
        { Compiler = "AP0008", TestKit = "Saved.Orders", Health = "Saved.Orders does not come back", Settings = SoonSnapshots },
        ["a misspelt destination"] = new("\"mail\"", "\"mial\"")
        { TestKit = "mial", Health = "Effects for 'mial' cannot be delivered, because this node has no such destination; it has 'mail'" },
        ["a corrected rule replays the log"] = new("order.Cents < 0", "order.Cents <= 0")
        { TestKit = "gives -1 instead of", Start = "halted", After = cluster => cluster.KillAsync(1) },
        ["a corrected rule after an orderly stop"] = new("order.Cents < 0", "order.Cents <= 0")
        { TestKit = "gives -1 instead of", After = cluster => cluster.StopAsync(1) },
        ["a renamed member of the state"] = new("Books Books", "Books Ledger", "saved.Books", "saved.Ledger")
        { TestKit = "no member for 'books'", Start = "no member for 'books'", After = cluster => cluster.StopAsync(1) },
        ["a build that throws on a logged command"] = new("_books.Note = \"sold\"", "_books.Note = $\"{1 / _books.Cents}\"")
        { TestKit = "DivideByZero", Start = "DivideByZero", After = cluster => cluster.KillAsync(1) },
    };

    public static TheoryData<string> All => [.. Table.Keys];

    /// <summary>The hosts share the checks, so the slower one gets a mistake for each way of reporting.</summary>
    public static TheoryData<Host, string> OnHosts => Table.Keys.Aggregate(
        new TheoryData<Host, string> { { Host.Akka, "a new id in the state" }, { Host.Akka, "Capture forgets a field" }, { Host.Akka, "a misspelt destination" } },
        (rows, name) =>
        {
            rows.Add(Host.Standalone, name);
            return rows;
        });

    [Theory]
    [MemberData(nameof(All))]
    public async Task The_compiler(string name) =>
        Assert.Equal(Table[name].Compiler ?? "", string.Join(' ', (await MachineSource.AnalyzeAsync(Table[name].Source)).Select(found => found.Id).Distinct(StringComparer.Ordinal)));

    [Theory]
    [MemberData(nameof(All))]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void The_test_kit(string name)
    {
        Mistake mistake = Table[name];
        SimulationTest<Order, long, Ask, long> test = SimulationTest.Of(mistake.Build())
            .Drawing((random, _, _) => new Order(random.Below(5) - 2)).Asking((_, _, _) => new Ask()).EmittingTo("mail").Shrinking(null).Seeds(1, 1);

        Exception? failure = Record.Exception(() => (mistake.After is null ? test : test.UpgradingFrom(new Mistake().Build())).Run());

        Assert.True(mistake.TestKit is null == failure is null, $"{failure}");
        Assert.Contains(mistake.TestKit ?? "", failure is null ? "" : Assert.IsType<SimulationFailedException>(failure).Message, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(OnHosts))]
    public async Task The_running_cluster(Host host, string name)
    {
        Mistake mistake = Table[name];
        Func<StateMachine<Order, long, Ask, long>> build = (mistake.After is null ? mistake : new Mistake()).Build();
        string members = string.Join(", ", Enumerable.Range(1, mistake.Nodes));
        await using HostCluster cluster = await new HostCluster(host, mistake.Nodes, $"snapshots.digest-interval = 200 ms\n{mistake.Settings}")
        {
            Machines = (_, machines) => machines.Add("shop", build),
            Effects = (_, effects) => effects.Add("mail", (_, _) => Task.FromResult(DeliveryResult.Delivered)),
            Overrides = _ => $$"""actorphysics.groups = [{ id = 1, name = shop, machine = shop, members = [{{members}}] }, { id = 2, name = config, machine = config, members = [{{members}}] }]""",
        }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        foreach (long cents in (long[])[100, -100, 70])
        {
            await client.WriteAsync(Shop, Bytes(new Order(cents)));
        }

        Assert.False((await client.Transactions.ExecuteAsync([TransactionStep.Do(Shop, Bytes(new Order(500))), TransactionStep.Do(Shop, Bytes(new Order(-1000)))])).IsCommitted);
        await client.ReadAsync(Shop, Bytes(new Ask()));
        if (mistake.After is not null)
        {
            await mistake.After(cluster);
            build = mistake.Build();
            if (await Record.ExceptionAsync(() => cluster.StartAsync(1)) is { } refusal)
            {
                Assert.Contains(mistake.Start ?? "no refusal", refusal.Message, StringComparison.Ordinal);
                return;
            }
        }

        HealthLevel level = mistake.Start is not null ? HealthLevel.Unhealthy : mistake.Health is not null ? HealthLevel.Degraded : HealthLevel.Healthy;
        Health? health = null;
        Exception? timeout = await Record.ExceptionAsync(() => HostCluster.UntilAsync(async () => (health = await HealthAsync()).Level == level
            && health.ToString().Contains(mistake.Start ?? mistake.Health ?? "", StringComparison.Ordinal)));
        Assert.True(timeout is null, $"{health}\n{timeout}");
        if (level == HealthLevel.Healthy)
        {
            Assert.Equal("70", Encoding.UTF8.GetString((await client.ReadAsync(Shop, Bytes(new Ask()))).Result.Span));
        }
        else if (host == Host.Akka)
        {
            Assert.Contains(mistake.Health!, (await cluster.RunAsync("diagnose")).Output, StringComparison.Ordinal);
        }

        async Task<Health> HealthAsync() =>
            mistake.Nodes == 1 ? Health.OfNode(await cluster.StatusAsync(1)) : Health.OfCluster(await Task.WhenAll(Enumerable.Range(1, mistake.Nodes).Select(cluster.StatusAsync)));
    }

    private static byte[] Bytes<T>(T payload) => JsonSerializer.SerializeToUtf8Bytes(payload, JsonPayload.Strict);
}
