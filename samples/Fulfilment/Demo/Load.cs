using System.Collections.Concurrent;

namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>Carries out the plan through the front end.</summary>
internal sealed class Load(Plan plan, ShopClient shops, CancellationToken cancellation)
{
    private const int Shoppers = 16;
    private const int Rivals = 4;
    private const string EveryThreeSeconds = "*/3 * * * * *";

    private readonly ConcurrentQueue<PlannedCustomer> _winners = [];
    private int _checkedOut;

    /// <summary>Of the rivals who asked for one address at once, those who were told that they got it.</summary>
    public IReadOnlyCollection<PlannedCustomer> Winners => _winners;

    public int CheckedOut => Volatile.Read(ref _checkedOut);

    public Task OpenShopsAsync() => Task.WhenAll(
    [
        .. Plan.Tenants.Select(tenant => shops.PostAsync(tenant, "/shop", new Open(EveryThreeSeconds))),
        .. from tenant in Plan.Tenants
           from article in plan.Articles
           select shops.PostAsync(tenant, $"/articles/{article.Name}", new Restock(article.Stock, article.PriceCents)),
        .. plan.Customers.Select(each => shops.PostAsync(each.Tenant, $"/customers/{each.Number}", new Register(each.Name, each.Email))),
    ]);

    public Task CompeteForAddressesAsync() => Task.WhenAll(
        from tenant in Plan.Tenants
        from rival in Enumerable.Range(1, Rivals)
        select CompeteAsync(new PlannedCustomer(tenant, $"r{rival}", $"Rival Number{rival}", "rival@example.com")));

    public Task OrderAsync(IEnumerable<PlannedOrder> orders) => Parallel.ForEachAsync(
        orders,
        new ParallelOptions { MaxDegreeOfParallelism = Shoppers, CancellationToken = cancellation },
        (order, _) => CheckOutAsync(order));

    public Task EraseAsync() => shops.DeleteAsync(plan.Erased.Tenant, $"/customers/{plan.Erased.Number}");

    private async Task CompeteAsync(PlannedCustomer rival)
    {
        if (await shops.TryPostAsync(rival.Tenant, $"/customers/{rival.Number}", new Register(rival.Name, rival.Email)))
        {
            _winners.Enqueue(rival);
        }
    }

    private async ValueTask CheckOutAsync(PlannedOrder order)
    {
        await shops.PostAsync(order.Tenant, $"/orders/{order.Number}", order.Place);
        await shops.GetAsync<OrderState>(order.Tenant, $"/orders/{order.Number}/checkout");
        if (order.Fate == Fate.Approved)
        {
            await shops.PostAsync(order.Tenant, $"/orders/{order.Number}/approval");
        }

        Interlocked.Increment(ref _checkedOut);
    }
}
