using System.Collections.Immutable;
using System.Text.Json;
using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>What the service has acknowledged. A restore takes this back to what it was at the backup.</summary>
internal sealed record Promises
{
    /// <summary>Those who are not erased.</summary>
    public ImmutableList<string> Customers { get; init; } = [];

    public ImmutableList<Coin> Coins { get; init; } = [];

    public ImmutableList<string> Charges { get; init; } = [];

    /// <summary>The charges of billing runs, which lapse if their customer is erased first.</summary>
    public ImmutableList<(string Run, string Customer)> Bills { get; init; } = [];

    public IEnumerable<string> AllCharges =>
        Charges.Concat(Bills.Where(bill => Customers.Contains(bill.Customer)).Select(bill => $"{bill.Run}/{bill.Customer}"));
}

/// <summary>Sends random requests, one after another, and notes what must follow from them. No id is used again after a restore.</summary>
internal sealed class Clients(Site site, Random random, Action<string> log)
{
    private const int MaxDelayMs = 600;

    private readonly List<(string Customer, int Cluster)> _erasures = [];
    private int _ids;

    public Promises Promises { get; private set; } = new();

    /// <summary>No restore undoes a request to be forgotten.</summary>
    public IEnumerable<string> Erased => _erasures.Select(each => each.Customer).Distinct(StringComparer.Ordinal);

    /// <summary>Each kind of request, as often as it is to occur. More customers sign up than are erased.</summary>
    private Func<Task>[] Requests =>
    [
        SignUpAsync, SignUpAsync, SignUpAsync, PayInAsync, PayInAsync, GiveCoinAsync, GiveCoinAsync, ForgetAsync, ForgetAsync,
        SubscribeAsync, SubscribeAsync, IssueAsync, IssueAsync, IssueAsync, IssueAsync, StartRunAsync, StartRunAtNextTickAsync,
        ReserveAsync, ReserveAsync, InstallAsync, InstallAsync, LeaseAsync, LeaseAsync,
    ];

    public static string NameOf(string customer) => $"the secret name of {customer}.";

    public async Task SendRequestsAsync()
    {
        while (Promises.Customers.Count < 4)
        {
            await SignUpAsync();
        }

        foreach (Func<Task> request in random.Shuffled(Requests))
        {
            await request();
        }
    }

    /// <summary>Follows a restore, and repeats the erasures that its backup cannot know, as the manual asks.</summary>
    /// <param name="charged">By the backup's cluster. The bills among them must be booked even if the restore erases their customers.</param>
    public async Task GoBackAsync(Backup backup, Promises promises, string[] charged)
    {
        string[] erasedSince = [.. promises.Customers.Intersect(Erased, StringComparer.Ordinal)];
        string[] known = [.. erasedSince.Where(customer => backup.Time is not null && _erasures.Contains((customer, backup.Cluster)))];
        IEnumerable<string> bills = promises.Bills.Where(bill => known.Contains(bill.Customer)).Select(bill => $"{bill.Run}/{bill.Customer}");
        Promises = promises with
        {
            Customers = promises.Customers.RemoveRange(erasedSince, StringComparer.Ordinal),
            Charges = promises.Charges.AddRange(bills.Intersect(charged, StringComparer.Ordinal)),
        };
        foreach (string customer in erasedSince.Except(known, StringComparer.Ordinal))
        {
            await ForgetAsync(customer);
        }
    }

    private async Task SignUpAsync()
    {
        // The letter puts a new customer between the others, and so shifts the batches of a job.
        string customer = NewId($"{(char)random.Next('a', 'z')}");
        await AskAsync("customer", customer, new SignUp(NameOf(customer)));
        Promises = Promises with { Customers = Promises.Customers.Add(customer) };
        await PayInAsync(customer);
    }

    private Task PayInAsync() => PayInAsync(random.Pick(Promises.Customers));

    private async Task<Coin> PayInAsync(string customer)
    {
        var coin = new Coin(NewId("coin"), customer);
        await AskAsync("customer", customer, new AddCoins([coin.Name]));
        Promises = Promises with { Coins = Promises.Coins.Add(coin) };
        return coin;
    }

    private async Task GiveCoinAsync()
    {
        // A coin that was given before may still be on its way.
        string[] customers = random.Shuffled(Promises.Customers);
        Coin coin = Promises.Coins.Find(each => each.Holder == customers[0] && each.Giver is null) ?? await PayInAsync(customers[0]);
        await AskAsync("customer", coin.Holder, new GiveCoin(coin.Name, customers[1]));
        Promises = Promises with { Coins = Promises.Coins.Replace(coin, new Coin(coin.Name, customers[1], Giver: coin.Holder)) };
    }

    private Task ForgetAsync() => ForgetAsync(random.Pick(Promises.Customers));

    private async Task ForgetAsync(string customer)
    {
        var forget = new Forget(InOneCommit: random.OneIn(2));
        int clicks = random.Next(1, 3);
        await Task.WhenAll(Enumerable.Range(0, clicks).Select(_ => AskAsync("customer", customer, forget)));
        _erasures.Add((customer, site.ClusterNumber));
        Promises = Promises with { Customers = Promises.Customers.Remove(customer, StringComparer.Ordinal) };
    }

    private Task SubscribeAsync() => OrderChargesAsync("subscription", count => new Subscribe(count, NewDelay()));

    private Task InstallAsync() =>
        OrderChargesAsync("meter", count => new Install(count, random.OneIn(3) ? null : NewDelay() + TimeSpan.FromMilliseconds(10)));

    private async Task LeaseAsync()
    {
        string id = NewId("lease");
        await AskAsync("tenant", id, new MoveIn());
        await OrderChargesAsync("lease", count => new SignLease(count, NewDelay()), id: id);
    }

    private Task IssueAsync() => OrderChargesAsync("invoice", count => new Issue(count, NewDelay(), random.OneIn(2) ? NewDelay() / 2 : null));

    private Task ReserveAsync() => OrderChargesAsync(
        "booking", count => new Reserve(count, Calls: random.Next(count), NewDelay(), Tenant: $"tenant-{random.Next(2)}"), most: 6);

    private async Task OrderChargesAsync(string type, Func<int, object> requestFor, int most = 3, string? id = null)
    {
        id ??= NewId(type);
        int count = random.Next(1, most + 1);
        await AskAsync(type, id, requestFor(count));
        Promises = Promises with { Charges = Promises.Charges.AddRange(Enumerable.Range(1, count).Select(number => $"{id}/{number}")) };
    }

    private async Task StartRunAsync()
    {
        string run = NewId("run");
        await (random.OneIn(2)
            ? AskAsync("run", run, new StartJob<BillCustomer>(new(run), RateForTwoBatches()))
            : AskAsync("office", Office.Main, new StartRunAfter(NewDelay(), new StartRun(run, RateForTwoBatches()))));
        Promises = Promises with { Bills = Promises.Bills.AddRange(Promises.Customers.Select(customer => (run, customer))) };
    }

    private Task StartRunAtNextTickAsync() => AskAsync("office", Office.Main, new StartRunAtNextTick(RateForTwoBatches()));

    private async Task AskAsync(string type, string id, object request)
    {
        log($"  {type}/{id}: {request.GetType().Name} {JsonSerializer.Serialize(request)}");
        await site.Entities.Get(type, id).AskAsync(request);
    }

    private int RateForTwoBatches() => (Promises.Customers.Count / 2) + 1;

    private TimeSpan NewDelay() => TimeSpan.FromMilliseconds(random.Next(MaxDelayMs));

    private string NewId(string prefix) => $"{prefix}-{++_ids:0000}";
}
