namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>What is to become of an order.</summary>
internal enum Fate
{
    Approved,
    SoldOut,
    Declined,
    TimedOut,
    LeftWaiting,
}

internal sealed record PlannedArticle(string Name, uint Stock, uint PriceCents);

internal sealed record PlannedCustomer(string Tenant, string Number, string Name, string Email)
{
    public string Id => $"{Tenant}:{Number}";
}

internal sealed record PlannedOrder(string Tenant, string Number, Place Place, Fate Fate, long Cents)
{
    public string Id => $"{Tenant}:{Number}";
}

/// <summary>All that the demo will ask for. The audit derives its expectations from this, and not from the application's replies.</summary>
internal sealed class Plan
{
    public static readonly string[] Tenants = ["acme", "globex", "initech"];

    private const uint MaximumCount = 3;

    private static readonly string[] Names = ["Anna Albrecht", "Boris Brandvold", "Chiara Castellani", "Dmitri Delacroix"];
    private static readonly PlannedArticle SoldOut = new("saffron", Stock: 0, PriceCents: 9900);
    private static readonly Fate[] Fates =
        [Fate.Approved, Fate.SoldOut, Fate.Approved, Fate.Declined, Fate.Approved, Fate.TimedOut, Fate.Approved, Fate.LeftWaiting];

    private readonly Random _random = new(1);

    public Plan(int orders)
    {
        uint plenty = MaximumCount * (uint)orders;
        Articles = [new("tea", plenty, 450), new("coffee", plenty, 1290), new("cocoa", plenty, 725), SoldOut];
        Customers =
        [
            Erased,
            .. from tenant in Tenants
               from name in Names.Index()
               select new PlannedCustomer(tenant, $"c{name.Index + 1}", name.Item, $"{name.Item.Split(' ')[0].ToLowerInvariant()}@example.com"),
        ];
        Orders = [.. Enumerable.Range(0, orders).Select(DrawOrder)];
    }

    /// <summary>The customer who asks to be forgotten in the end.</summary>
    public PlannedCustomer Erased { get; } = new(Tenants[0], "c0", "Zenobia Quillfeather", "zenobia@example.com");

    /// <summary>Each tenant sells these.</summary>
    public PlannedArticle[] Articles { get; }

    /// <summary>The same addresses occur in each tenant, which is allowed.</summary>
    public PlannedCustomer[] Customers { get; }

    public PlannedOrder[] Orders { get; }

    private PlannedOrder DrawOrder(int index)
    {
        Fate fate = Fates[index % Fates.Length];
        PlannedCustomer customer = Customers[index % Customers.Length];
        PlannedArticle[] articles = [.. Articles.Where(article => article != SoldOut).OrderBy(_ => _random.Next()).Take(_random.Next(1, 4))];
        if (fate == Fate.SoldOut)
        {
            articles = [.. articles, SoldOut];
        }

        List<Line> lines = [.. articles.Select(article => new Line(article.Name, (uint)_random.NextInt64(1, MaximumCount + 1)))];
        string card = fate == Fate.Declined ? PaymentProvider.DeclinedCard : "visa";
        TimeSpan window = fate == Fate.TimedOut ? TimeSpan.FromSeconds(2) : TimeSpan.FromDays(1);
        long cents = lines.Zip(articles, (line, article) => (long)line.Count * article.PriceCents).Sum();
        return new PlannedOrder(customer.Tenant, $"o{index + 1}", new Place(customer.Number, lines, card, window), fate, cents);
    }
}
