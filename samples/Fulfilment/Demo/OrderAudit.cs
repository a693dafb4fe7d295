using System.Collections.Concurrent;
using System.Text.Json;

namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>Checks the orders, and all that follows from them, against the plan and the provider's books.</summary>
internal sealed class OrderAudit(Plan plan, EntityClient entities, ShopClient shops, Checklist checks, CancellationToken cancellation)
{
    public async Task RunAsync(PaymentProvider provider)
    {
        await checks.CompareSoonAsync(
            "each order has reached the step that was planned for it",
            plan.Orders.Select(order => (order.Id, FinalStep(order.Fate))),
            async () => (await ListOrdersAsync()).Select(order => (order.Key, order.Value.Step!)));
        Dictionary<string, OrderState> orders = await ListOrdersAsync();
        await CheckStockAsync();
        CheckMoney(provider, orders);
        await CheckOrdersOfCustomersAsync(orders);
        await CheckStuckOrdersAsync(orders);
        await CheckReportAsync(await CheckHistoriesAsync());
        await CheckMonthsAsync();
    }

    private static string FinalStep(Fate fate) => fate switch
    {
        Fate.Approved => OrderSteps.Shipped,
        Fate.LeftWaiting => OrderSteps.AwaitingApproval,
        _ => OrderSteps.Cancelled,
    };

    private static DateTimeOffset? WaitingSince(OrderState order) =>
        order.Step is OrderSteps.Shipped or OrderSteps.Cancelled ? null : order.StepSince;

    private static string Story(Fate fate) => fate switch
    {
        Fate.Approved => "Placed Reserved Paid Shipped",
        Fate.SoldOut => "Placed Cancelled(sold_out)",
        Fate.Declined => $"Placed Reserved Cancelled({PaymentProvider.DeclineCode})",
        Fate.TimedOut => "Placed Reserved Paid ApprovalMissed Cancelled(not_approved)",
        _ => "Placed Reserved Paid",
    };

    private Task<Dictionary<string, OrderState>> ListOrdersAsync() => entities.ListAllAsync<OrderState>(EntityTypes.Order, cancellation);

    private IEnumerable<PlannedOrder> Planned(string tenant, Fate fate) => plan.Orders.Where(order => order.Tenant == tenant && order.Fate == fate);

    private Task CheckStockAsync()
    {
        long Count(string tenant, string article, Fate fate) =>
            Planned(tenant, fate).SelectMany(order => order.Place.Lines).Where(line => line.Article == article).Sum(line => line.Count);

        return checks.CompareSoonAsync(
            "the free, reserved and shipped stock of each article matches the orders",
            from tenant in Plan.Tenants
            from article in plan.Articles
            let reserved = Count(tenant, article.Name, Fate.LeftWaiting)
            let shipped = Count(tenant, article.Name, Fate.Approved)
            select ($"{tenant}:{article.Name}", article.Stock - reserved - shipped, reserved, shipped),
            async () => (await entities.ListAllAsync<ArticleState>(EntityTypes.Article, cancellation))
                .Select(article => (article.Key, article.Value.Free, article.Value.Reserved.Values.Sum(), article.Value.Shipped)));
    }

    private void CheckMoney(PaymentProvider provider, Dictionary<string, OrderState> orders)
    {
        PaymentProvider.Booking Charge(PlannedOrder order) => new(orders.GetValueOrDefault(order.Id)?.PaymentId ?? "none", order.Id, order.Cents);

        checks.Compare(
            "the provider charged each paid order once, and refunded each one that timed out once",
            [
                .. plan.Orders.Where(order => order.Fate is not (Fate.SoldOut or Fate.Declined)).Select(Charge),
                .. plan.Orders.Where(order => order.Fate == Fate.TimedOut).Select(order => Charge(order) with { Cents = -order.Cents }),
            ],
            provider.Bookings);
    }

    private async Task CheckOrdersOfCustomersAsync(Dictionary<string, OrderState> orders)
    {
        List<(string Customer, string Order)> found = [];
        List<string> unsorted = [];
        foreach (PlannedCustomer customer in plan.Customers)
        {
            List<string> ids = await shops.QueryAsync(customer.Tenant, $"/customers/{customer.Number}/orders");
            found.AddRange(ids.Select(id => (customer.Id, id)));
            unsorted.AddRange(ids.Skip(1).Where((id, previous) => orders[id].PlacedAt > orders[ids[previous]].PlacedAt));
        }

        IEnumerable<(string, string)> expected = orders.Select(order => ($"{order.Value.Tenant}:{order.Value.Customer}", order.Key));
        checks.Compare("\"my orders\" agrees with a full list", expected, found);
        checks.Compare("\"my orders\" has the newest first", [], unsorted);
    }

    /// <summary>The demo does not last an hour, so it also asks for the orders that have waited longer than the median one.</summary>
    private async Task CheckStuckOrdersAsync(Dictionary<string, OrderState> orders)
    {
        DateTimeOffset[] times = [.. orders.Values.Select(WaitingSince).OfType<DateTimeOffset>().Order()];
        DateTimeOffset median = times.ElementAtOrDefault(times.Length / 2);
        DateTimeOffset anHourAgo = DateTimeOffset.UtcNow.AddHours(-1);
        List<(string Tenant, string Order)> found = [];
        foreach (string tenant in Plan.Tenants)
        {
            found.AddRange((await shops.QueryAsync(tenant, $"/stuck-orders?since={median.UtcDateTime:O}")).Select(id => (tenant, id)));
            found.AddRange((await shops.QueryAsync(tenant, "/stuck-orders")).Select(id => (tenant, id)));
        }

        checks.Compare(
            "\"stuck orders\" agrees with a full list",
            from threshold in new[] { median, anHourAgo }
            from order in orders
            where WaitingSince(order.Value) < threshold
            select (order.Value.Tenant, order.Key),
            found);
    }

    /// <summary>Returns the shipments that the histories tell of.</summary>
    private async Task<IEnumerable<(string Tenant, Shipped Event)>> CheckHistoriesAsync()
    {
        ConcurrentBag<(string Order, string Story)> stories = [];
        ConcurrentBag<(string Tenant, Shipped Event)> shipments = [];
        await Parallel.ForEachAsync(plan.Orders, cancellation, async (order, _) =>
        {
            HistoryEntry[] history = await shops.GetAsync<HistoryEntry[]>(order.Tenant, $"/orders/{order.Number}/history");
            stories.Add((order.Id, string.Join(' ', history.Select(entry => entry.Summary))));
            foreach (HistoryEntry entry in history.Where(entry => entry.Kind == nameof(Shipped)))
            {
                shipments.Add((order.Tenant, entry.Details.Deserialize<Shipped>(JsonSerializerOptions.Web)!));
            }
        });
        checks.Compare("each history has each step once, in order", plan.Orders.Select(order => (order.Id, Story(order.Fate))), stories);
        return shipments;
    }

    private Task CheckReportAsync(IEnumerable<(string Tenant, Shipped Event)> shipments) => checks.CompareSoonAsync(
        "the SQL report agrees with the histories",
        from shipment in shipments
        group shipment.Event.Cents by (shipment.Tenant, shipment.Event.Customer) into cents
        select (cents.Key.Tenant, new CustomerSales(cents.Key.Customer, cents.Count(), cents.Sum())),
        async () => (await ReadEachShopAsync<CustomerSales>("/shop/sales")).SelectMany(shop => shop.Rows.Select(row => (shop.Tenant, row))));

    private Task CheckMonthsAsync() => checks.CompareSoonAsync(
        "the monthly job has counted each shipped order once",
        Plan.Tenants.Select(tenant => (tenant, Planned(tenant, Fate.Approved).Count(), Planned(tenant, Fate.Approved).Sum(order => order.Cents))),
        async () => (await ReadEachShopAsync<MonthClosed>("/shop/months"))
            .Select(shop => (shop.Tenant, shop.Rows.Sum(month => month.Orders), shop.Rows.Sum(month => month.Cents))));

    private Task<(string Tenant, T[] Rows)[]> ReadEachShopAsync<T>(string path) =>
        Task.WhenAll(Plan.Tenants.Select(async tenant => (tenant, await shops.GetAsync<T[]>(tenant, path))));

    private sealed record HistoryEntry(string Kind, JsonElement Details)
    {
        public string Summary => Details.TryGetProperty("reason", out JsonElement reason) ? $"{Kind}({reason})" : Kind;
    }
}
