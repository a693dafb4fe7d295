using System.Collections.Concurrent;
using System.Text.Json;

namespace ActorPhysics.Samples.Reservations;

/// <summary>Customers who compete for seats, and the audit of what they were told.</summary>
internal sealed class Sale(Theatre theatre)
{
    public const byte Seats = 120;
    public const uint Price = 100;

    private const uint Budget = 8 * Price;

    private readonly string[] _customers = [.. Enumerable.Range(1, 8).Select(number => $"customer-{number}")];
    private readonly ConcurrentBag<(string Seat, string Customer)> _fromWallets = [];
    private readonly ConcurrentBag<(string Seat, string Customer)> _byCard = [];
    private int _leftToExpire;
    private int _declined;

    public int Sold => _fromWallets.Count + _byCard.Count;

    public Task OpenAsync() => Task.WhenAll(_customers.Append("guest").Select(customer => theatre.PostAsync($"/wallets/{customer}", new TopUp(Budget)))
        .Append(theatre.PostAsync("/shows/hamlet", new Open(Seats, Price, HoldSeconds: 3))));

    public Task SellUntilAsync(int sold) => Task.WhenAll(_customers.Select(async customer =>
    {
        while (Sold < sold)
        {
            await TrySeatAsync($"hamlet/{Random.Shared.Next(1, Seats + 1)}", customer);
        }
    }));

    /// <param name="charges">What the card processor has charged, once for each idempotency key.</param>
    /// <param name="newNode">The node with the next build.</param>
    public async Task<bool> AuditAsync(IEnumerable<Charge> charges, int newNode)
    {
        await theatre.UntilAsync(async () => (await ReservationsAsync()).TrueForAll(each => each.Status == "sold"));
        await theatre.UntilAsync(async () => await UnsoldAsync() <= Seats - Sold);
        Console.WriteLine($"{_fromWallets.Count} seats were paid from wallets and {_byCard.Count} by card. {_declined} cards were declined, and {_leftToExpire} holds expired.");
        JsonElement[] wallets = await Task.WhenAll(_customers.Select(customer => theatre.GetAsync($"/wallets/{customer}", newNode)));
        (string Claim, bool Holds)[] checks =
        [
            ("each customer has exactly the seats that were confirmed", (await ReservationsAsync()).Select(each => (each.Seat, each.Customer)).Order().SequenceEqual(_fromWallets.Concat(_byCard).Order())),
            ("each wallet paid once for each of its seats", Enumerable.Zip(_customers, wallets).All(each =>
                each.Second.GetProperty("balance").GetInt64() == Budget - (Price * _fromWallets.Count(sale => sale.Customer == each.First)))),
            ("each card was charged once for each of its seats", charges.Select(charge => (charge.Seat, charge.Card)).Order().SequenceEqual(_byCard.Order())),
            ("the show heard of each sale once", await UnsoldAsync() == Seats - Sold),
            ("the old build keeps the points that the new one stored", await PointsAfterPurchaseAsync(newNode, newNode) is var points and > 0
                && await PointsAfterPurchaseAsync((newNode % Theatre.Nodes) + 1, newNode) == points),
        ];
        Array.ForEach(checks, check => Console.WriteLine($"{(check.Holds ? "ok" : "FAILED")}: {check.Claim}"));
        return Array.TrueForAll(checks, check => check.Holds);
    }

    private async Task TrySeatAsync(string seat, string customer)
    {
        if (!await theatre.PostAsync($"/holds/{seat}", new Hold(customer)))
        {
            return;
        }

        switch (Random.Shared.Next(6))
        {
            case 0 or 1 when await theatre.PostAsync($"/purchases/{seat}", new Buy(customer)):
                _fromWallets.Add((seat, customer));
                break;
            case 2 or 3 when await theatre.PostAsync($"/payments/{seat}", new PayByCard(customer, Card: customer)):
                _byCard.Add((seat, customer));
                break;
            case 4 when await theatre.PostAsync($"/payments/{seat}", new PayByCard(customer, "expired")):
                Interlocked.Increment(ref _declined);
                break;
            default:
                Interlocked.Increment(ref _leftToExpire);
                break;
        }
    }

    private async Task<int> UnsoldAsync() => (await theatre.GetAsync("/shows/hamlet")).GetProperty("unsold").GetInt32();

    private async Task<List<(string Seat, string Customer, string? Status)>> ReservationsAsync() =>
    [
        .. Enumerable.Zip(_customers, await Task.WhenAll(_customers.Select(customer => theatre.GetAsync($"/reservations/{customer}"))))
            .SelectMany(each => each.Second.GetProperty("items").EnumerateObject().Select(seat => (seat.Name, each.First, seat.Value.GetProperty("status").GetString()))),
    ];

    /// <summary>A transaction's handlers run on the node that takes the request.</summary>
    private async Task<int> PointsAfterPurchaseAsync(int node, int newNode)
    {
        await theatre.PostAsync($"/shows/matinee-{node}", new Open(1, Price, HoldSeconds: 600));
        await theatre.UntilAsync(() => theatre.PostAsync($"/holds/matinee-{node}/1", new Hold("guest")));
        return await theatre.PostAsync($"/purchases/matinee-{node}/1", new Buy("guest"), node) ? (await theatre.GetAsync("/wallets/guest", newNode)).GetProperty("points").GetInt32() : 0;
    }
}
