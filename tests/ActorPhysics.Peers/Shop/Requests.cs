namespace ActorPhysics.Peers.Shop;

// What goes over HTTP. Money is in cents, and rates are in hundredths of a percent.
// W, D and C number a warehouse, a district and a customer.
public sealed record NewOrder(int W, int D, int C, IReadOnlyList<Wanted> Lines);

public sealed record Wanted(int Item, int SupplyW, int Quantity);

public sealed record Placed(int Number, long Total)
{
    public static Placed Of(int number, IEnumerable<OrderLine> lines, int discount, int taxes) =>
        new(number, lines.Sum(line => line.Amount) * (10_000 - discount) * (10_000 + taxes) / 100_000_000);
}

/// <summary>A customer by number, or else the middle one, by first name, of those with the last name.</summary>
public sealed record Who(int W, int D, int? C, string? Last);

public sealed record Payment(int W, int D, Who Customer, long Cents);

public sealed record Paid(int C, long Balance);

public sealed record Status(int C, long Balance, OrderRow? Order);

public sealed record Delivery(int W, int Carrier);

public sealed record Delivered(int Orders);

public sealed record StockLevel(int W, int D, int Threshold);
