using ActorPhysics.Entities;

namespace ActorPhysics.Peers.Shop;

/// <summary>Each warehouse is a partition. Its handlers make the three writes, each in one transaction.</summary>
internal sealed class EntityShop(EntityClient entities) : IShop
{
    public static async Task<int> FindAsync(EntityStates<CustomerRow> customers, Who who)
    {
        if (who.C is { } c)
        {
            return c;
        }

        var named = await customers.InPartition($"{who.W}").Where(row => row.D == who.D && row.Last == who.Last)
            .OrderBy(row => row.First).ReadAllAsync().ToListAsync();
        return named is [] ? throw new RefusedException("Nobody has that name.") : named[(named.Count - 1) / 2].Value.C;
    }

    public async Task<Placed> NewOrderAsync(NewOrder order, HttpContext http)
    {
        var items = await entities.States<ItemRow>().GetManyAsync(order.Lines.Select(line => $"{line.Item}"));
        long[] prices = [.. order.Lines.Select(line =>
            items.GetValueOrDefault($"{line.Item}")?.Price ?? throw new RefusedException("There is no such item."))];
        return await entities.Get<Warehouse>($"{order.W}").AskAsync(new Sell(order, prices), http);
    }

    public Task<Paid> PayAsync(Payment payment, HttpContext http) =>
        entities.Get<Warehouse>($"{payment.W}").AskAsync(new Collect(payment), http);

    public Task<Delivered> DeliverAsync(Delivery delivery, HttpContext http) =>
        entities.Get<Warehouse>($"{delivery.W}").AskAsync(new DeliverAll(delivery.Carrier), http);

    public Task<Status> StatusAsync(Who who) => entities.TransactAsync(async _ =>
    {
        int c = await FindAsync(entities.States<CustomerRow>(), who);
        var latest = await entities.States<OrderRow>().InPartition($"{who.W}")
            .Where(order => order.D == who.D && order.C == c).OrderByDescending(order => order.Number)
            .FirstOrDefaultAsync();
        CustomerRow? customer = await entities.States<CustomerRow>().GetAsync($"{who.W}:{who.D}-{c}");
        return new Status(c, customer!.Balance, latest?.Value);
    });

    public async Task<int> CountLowStockAsync(StockLevel level)
    {
        var (w, d, threshold) = level;
        int next = (await entities.States<DistrictRow>().GetAsync($"{w}:{d}"))!.NextOrder;
        var orders = await entities.States<OrderRow>()
            .GetManyAsync(Enumerable.Range(next - 20, 20).Select(number => $"{w}:{d}-{number}"));
        var stocks = await entities.States<StockRow>()
            .GetManyAsync(orders.Values.SelectMany(order => order.Lines).Select(line => $"{w}:{line.Item}"));
        return stocks.Values.Count(stock => stock.Quantity < threshold);
    }

    public Task LoadAsync(Tables rows) => Task.WhenAll(
        entities.States<WarehouseRow>().CreateAllAsync(rows.Warehouses, row => $"{row.W}"),
        entities.States<DistrictRow>().CreateAllAsync(rows.Districts, row => $"{row.W}:{row.D}"),
        entities.States<CustomerRow>().CreateAllAsync(rows.Customers, row => $"{row.W}:{row.D}-{row.C}"),
        entities.States<PaymentRow>().CreateAllAsync(
            rows.History.Select(entry => new PaymentRow { Entry = entry }),
            row => $"{row.Entry!.W}:{row.Entry.D}-{row.Entry.C}-1"),
        entities.States<ItemRow>().CreateAllAsync(rows.Items, row => $"{row.Item}"),
        entities.States<StockRow>().CreateAllAsync(rows.Stocks, row => $"{row.W}:{row.Item}"),
        entities.States<OrderRow>().CreateAllAsync(rows.Orders, row => $"{row.W}:{row.D}-{row.Number}"));

    public Task FinishLoadingAsync() => Task.CompletedTask;

    // The driver has stopped, so nothing changes meanwhile.
    public async Task<Tables> DumpAsync() => new()
    {
        Warehouses = await AllAsync<WarehouseRow>(),
        Districts = await AllAsync<DistrictRow>(),
        Customers = await AllAsync<CustomerRow>(),
        Stocks = await AllAsync<StockRow>(),
        Orders = await AllAsync<OrderRow>(),
        History = (await AllAsync<PaymentRow>()).ConvertAll(row => row.Entry!),
    };

    private ValueTask<List<TRow>> AllAsync<TRow>() where TRow : class => entities.States<TRow>()
        .Scan(_ => true, statesPerSecond: 1_000_000).ReadAllAsync().Select(found => found.Value).ToListAsync();
}
