using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.Spaces.Entities.LongCalls;

/// <summary>Makes and cancels calls with logged attempts, singly and from batches of calls and children. See docs/design/simulation.md.</summary>
internal sealed class LongCallWorkload(SpaceRun run, SeededRandom random) : EntityWorkload(run, random)
{
    private const int Buyers = 6;

    // A list reads them in one page.
    private const int MaxPurchases = 90;

    // So many begin at once, and then one each second, so that some run during every fault.
    private const int FirstPurchases = 20;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    // What was acknowledged.
    private readonly List<string> _bought = [];
    private readonly List<string> _batches = [];
    private int _purchaseCount;
    private string? _missing;

    public override StateMachineRegistry Machines { get; } = Register();

    public override StateMachineRegistry NextMachines => field ??= AsNextBuild(Register());

    public override IServiceProvider? Services => null;

    public override EffectDeliverers Effects { get; } = new();

    public override bool DrainsCalls => true;

    public override (Symptom Symptom, string What)? Unfinished => _missing is null ? base.Unfinished : (Symptom.Unanswered, _missing);

    private FaultRecord Faults => field ??= new FaultRecord(Run);

    private BookingJudge Books => field ??= new BookingJudge(Run, Faults, Tally);

    public override (IEffectCarrier, string[])? CarrierOf(NodeProcess process) =>
        (new Provider(Run, process, Books, Random.Fork()), Provider.Destinations);

    public override NodeOptions Configure(NodeOptions options) => base.Configure(options) with
    {
        Effects = base.Configure(options).Effects with
        {
            MaxAttempts = 1_000_000,
            MaxBackoff = TimeSpan.FromSeconds(1),
            MaxSilence = Books.MaxSilence,
            DrainTimeout = Books.Timeout * 1.25,
            Policies =
            [
                new() { Name = Provider.Once, Timeout = Books.Timeout, MaxAttempts = 1 },
                new() { Name = Provider.Logged, Timeout = Books.Timeout, LogsAttempts = true },
                new() { Name = Provider.Limited, Timeout = Books.Timeout, MaxRunningPerKey = BookingJudge.MaxRunningPerTenant },
            ],
        },
    };

    public override void Start()
    {
        Faults.Start();
        base.Start();
    }

    /// <summary>The books report each fault at once.</summary>
    public override Judgement Judge() => new([]);

    protected override Task RoundAsync(EntityClient client)
    {
        bool mayBuy = _purchaseCount < Math.Min(MaxPurchases, FirstPurchases + Run.Events.Now.SinceBeginning.TotalSeconds);
        return Random.Below(60) switch
        {
            < 6 when mayBuy => BeginBatchAsync(client),
            < 36 when mayBuy => BuyAsync(client),
            59 when _batches.Count > 1 => AbandonAsync(client, _batches[1]),
            _ => client.States<BuyerState>().GetAsync(DrawBuyer()),
        };
    }

    protected override async Task CheckAsync(EntityClient client)
    {
        do
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
            _missing = Books.Running is { } running ? $"{running} has not ended" : null;
        }
        while (_missing is not null || !await TryAsync(ReadAllAsync(client)).ConfigureAwait(false) || _missing is not null);
    }

    private static StateMachineRegistry Register() =>
        StateMachineRegistry.WithBuiltIns().AddEntity<Buyer>("buyer").AddEntity<BatchBuyer>("batch").AddEntity<ItemBuyer>("item");

    private string DrawBuyer() => $"u{Random.Below(Buyers)}";

    private Purchase DrawPurchase()
    {
        string destination = Random.Pick(Provider.Destinations);
        string tenant = Random.OneIn(4) ? "small" : "large";
        return new Purchase($"p{_purchaseCount++}", destination, destination == Provider.Limited ? tenant : null);
    }

    private async Task BuyAsync(EntityClient client)
    {
        string buyer = DrawBuyer();
        var buy = new Buy(DrawPurchase(), IsUnordered: !Random.OneIn(3), DeadlineMs: Random.OneIn(8) ? Random.Below(1500) : null);
        if (buy.DeadlineMs is not null)
        {
            Books.MayEndEarly.Add(buy.Purchase.Id);
        }

        await client.Get<Buyer>(buyer).AskAsync(buy).ConfigureAwait(false);
        _bought.Add(buy.Purchase.Id);
        if (Random.OneIn(4))
        {
            await DelayAsync(client, Random.Between(TimeSpan.Zero, Pause)).ConfigureAwait(false);
            await CancelAsync(client.Get<Buyer>(buyer), buy.Purchase.Id).ConfigureAwait(false);
        }
    }

    private async Task CancelAsync(EntityRef buyer, string purchase)
    {
        Books.MayEndEarly.Add(purchase);
        await buyer.AskAsync(new CancelPurchase(purchase)).ConfigureAwait(false);
        Books.Cancelled.TryAdd(purchase, Run.Events.Now);
    }

    private async Task BeginBatchAsync(EntityClient client)
    {
        Purchase first = DrawPurchase() with { Batch = $"b{_purchaseCount}", AtOnce = Random.Between(1, 3) };
        List<Purchase> all = [first, .. Enumerable.Range(0, first.AtOnce + Random.Below(2)).Select(_ => first with { Id = $"p{_purchaseCount++}" })];
        await client.Get<BatchBuyer>(first.Batch).AskAsync(new BeginBatch(Random.Pick(Enum.GetValues<BatchKind>()), all)).ConfigureAwait(false);
        _batches.Add(first.Batch);
    }

    private Task AbandonAsync(EntityClient client, string batch)
    {
        Books.MayEndEarly.Add(batch);
        return client.Get<BatchBuyer>(batch).AskAsync(new AbandonBatch());
    }

    /// <summary>Children are read after their parents, so a parent that has ended finds all of its own.</summary>
    private async Task ReadAllAsync(EntityClient client)
    {
        IReadOnlyDictionary<string, BuyerState> buyers = (await client.States<BuyerState>().ListAsync().ConfigureAwait(false)).Items;
        IReadOnlyDictionary<string, BatchState> batches = (await client.States<BatchState>().ListAsync().ConfigureAwait(false)).Items;
        ItemState[] items = [.. (await client.States<ItemState>().ListAsync().ConfigureAwait(false)).Items.Values];
        string[] made = [.. buyers.Values.SelectMany(buyer => buyer.Purchases), .. items.SelectMany(item => item.Purchases)];
        List<Bill> bills =
        [
            .. buyers.Values.SelectMany(buyer => buyer.Bills),
            .. items.SelectMany(item => item.Bills),
            .. batches.Values.Where(batch => batch.Kind == BatchKind.Calls).SelectMany(batch => batch.Bills),
        ];
        RequireOnce(made, "was begun");
        RequireOnce(bills.Select(bill => bill.Purchase), "was answered");
        bills.ForEach(Books.Judge);
        foreach ((string id, BatchState batch) in batches.Where(each => each.Value.HasEnded))
        {
            JudgeBatch(id, batch, bills);
        }

        IEnumerable<string> missing =
        [
            .. from id in made.Concat(_bought)
               where !bills.Exists(bill => bill.Purchase == id)
               select $"{id} has no answer",
            .. from id in _batches.Concat(batches.Keys)
               where batches.GetValueOrDefault(id) is not { HasEnded: true }
               select $"the batch {id} has not ended",
            .. from item in items
               where !item.HasEnded
               select $"the child for {item.Purchases[0]} has not ended",
        ];
        _missing = missing.FirstOrDefault();
    }

    private void RequireOnce(IEnumerable<string> purchases, string what)
    {
        foreach ((string id, int times) in purchases.CountBy(id => id, StringComparer.Ordinal))
        {
            Books.Require(times == 1, $"{id} {what} {times} times");
        }
    }

    private void JudgeBatch(string id, BatchState batch, List<Bill> bills)
    {
        int[] joins = batch.IsAbandoned ? [] : [batch.Purchases.Count];
        Books.Require(batch.Joins.SequenceEqual(joins), $"{id} has gone on with [{string.Join(", ", batch.Joins)}] of {batch.Purchases.Count}");
        IEnumerable<Bill?> expected = batch.Purchases.Take(batch.Bills.Count).Select(each => bills.Find(bill => bill.Purchase == each.Id));
        Books.Require(expected.SequenceEqual(batch.Bills), $"{id} has not got the results of its items in order: {string.Join(", ", batch.Bills)}");
        Tally.Add(batch.IsAbandoned ? "BatchAbandoned" : $"{batch.Kind}Joined");
    }
}
