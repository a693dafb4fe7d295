using ActorPhysics.Peers.Shop;

namespace ActorPhysics.Peers.ShopDriver;

/// <summary>Checks all rows against each other, and against the requests that were acknowledged.</summary>
internal static class ShopCheck
{
    public static IEnumerable<string> BrokenIn(Tables t, int warehouses, IReadOnlyList<Answered> told) =>
        Counts(t, warehouses).Concat(Orders(t)).Concat(Money(t)).Concat(EachOnce(t, told))
            .Where(condition => !condition.Holds).Select(condition => condition.Name);

    private static IEnumerable<(string Name, bool Holds)> Counts(Tables t, int warehouses)
    {
        yield return ("all rows are there", t.Warehouses.Count == warehouses && t.Districts.Count == warehouses * 10
            && t.Customers.Count == t.Districts.Count * ShopData.Customers
            && t.Stocks.Count == warehouses * ShopData.Items);
        var sold = t.Orders.Where(o => o.Number > ShopData.Customers)
            .SelectMany(o => o.Lines, (o, l) => (l.SupplyW, l.Item, l.Quantity, IsRemote: l.SupplyW != o.W))
            .ToLookup(l => (l.SupplyW, l.Item));
        yield return ("the stock fits the order lines", t.Stocks.TrueForAll(s => sold[(s.W, s.Item)] is var lines
            && (s.Ytd, s.Orders) == (lines.Sum(l => l.Quantity), lines.Count())
            && s.RemoteOrders == lines.Count(l => l.IsRemote) && s.Quantity is >= 10 and <= 100));
    }

    private static IEnumerable<(string Name, bool Holds)> Orders(Tables t)
    {
        var orders = t.Orders.ToLookup(o => (o.W, o.D), o => o.Number);
        var open = t.Orders.Where(o => o.Carrier is null).ToLookup(o => (o.W, o.D), o => o.Number);
        var deliveries = t.Customers.ToLookup(c => (c.W, c.D), c => c.Deliveries);
        yield return ("orders are numbered without a gap", t.Districts.TrueForAll(d =>
            orders[(d.W, d.D)].Order().SequenceEqual(Enumerable.Range(1, d.NextOrder - 1))));
        yield return ("the newest orders are the open ones", t.Districts.TrueForAll(d =>
            open[(d.W, d.D)].Order().SequenceEqual(Enumerable.Range(d.NextDelivery, d.NextOrder - d.NextDelivery))));
        yield return ("orders have all their lines", t.Orders.TrueForAll(o => o.LineCount == o.Lines.Count));
        yield return ("lines are delivered with their order", t.Orders.TrueForAll(o =>
            o.Lines.TrueForAll(l => (l.Delivered is null) == (o.Carrier is null))));
        yield return ("customers count their deliveries", t.Districts.TrueForAll(d =>
            d.NextDelivery == ShopData.FirstUndelivered + deliveries[(d.W, d.D)].Sum()));
    }

    private static IEnumerable<(string Name, bool Holds)> Money(Tables t)
    {
        var charged = t.Orders.ToLookup(
            o => (o.W, o.D, o.C), o => o.Lines.Where(l => l.Delivered is not null).Sum(l => l.Amount));
        var paid = t.History.ToLookup(h => (h.CustomerW, h.CustomerD, h.C), h => h.Cents);
        var received = t.History.ToLookup(h => (h.W, h.D), h => h.Cents);
        yield return ("a warehouse has what its districts have", t.Warehouses.TrueForAll(w =>
            w.Ytd == t.Districts.Where(d => d.W == w.W).Sum(d => d.Ytd)));
        yield return ("a district has its payments", t.Districts.TrueForAll(d => d.Ytd == received[(d.W, d.D)].Sum()));
        yield return ("a balance is the deliveries less the payments", t.Customers.TrueForAll(c =>
            c.YtdPayment == paid[(c.W, c.D, c.C)].Sum() && c.Balance == charged[(c.W, c.D, c.C)].Sum() - c.YtdPayment));
    }

    private static IEnumerable<(string Name, bool Holds)> EachOnce(Tables t, IReadOnlyList<Answered> told)
    {
        NewOrder[] orders = [.. told.Where(each => each.Effects > 0).Select(each => each.Body).OfType<NewOrder>()];
        Payment[] payments = [.. told.Select(each => each.Body).OfType<Payment>()];
        yield return ("each order took effect once", t.Orders.Count == t.Customers.Count + orders.Length
            && t.Stocks.Sum(s => s.Ytd) == orders.SelectMany(o => o.Lines).Sum(l => l.Quantity));
        yield return ("each payment took effect once", t.History.Count == t.Customers.Count + payments.Length
            && t.Warehouses.Sum(w => w.Ytd) == (t.Customers.Count * 1000L) + payments.Sum(p => p.Cents));
        yield return ("each delivery took effect once",
            t.Customers.Sum(c => c.Deliveries) == told.Where(each => each.Body is Delivery).Sum(each => each.Effects));
    }
}
