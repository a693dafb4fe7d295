namespace ActorPhysics.Peers.Shop;

/// <summary>Rows to load, or all rows for the check.</summary>
public sealed class Tables
{
    public List<WarehouseRow> Warehouses { get; set; } = [];
    public List<DistrictRow> Districts { get; set; } = [];
    public List<CustomerRow> Customers { get; set; } = [];
    public List<ItemRow> Items { get; set; } = [];
    public List<StockRow> Stocks { get; set; } = [];
    public List<OrderRow> Orders { get; set; } = [];
    public List<HistoryRow> History { get; set; } = [];
}

public sealed class WarehouseRow
{
    public int W { get; set; }
    public string Name { get; set; } = "";
    public int Tax { get; set; }
    public long Ytd { get; set; }
}

public sealed class DistrictRow
{
    public int W { get; set; }
    public int D { get; set; }
    public string Name { get; set; } = "";
    public int Tax { get; set; }
    public long Ytd { get; set; }
    public int NextOrder { get; set; }

    /// <summary>The oldest undelivered order, or <see cref="NextOrder"/> if there is none.</summary>
    public int NextDelivery { get; set; }
}

public sealed partial class CustomerRow
{
    public int W { get; set; }
    public int D { get; set; }
    public int C { get; set; }
    public string First { get; set; } = "";
    public string Last { get; set; } = "";
    public bool BadCredit { get; set; }
    public int Discount { get; set; }
    public long Balance { get; set; }
    public long YtdPayment { get; set; }
    public int Payments { get; set; }
    public int Deliveries { get; set; }
    public string Data { get; set; } = "";
}

public sealed class ItemRow
{
    public int Item { get; set; }
    public string Name { get; set; } = "";
    public long Price { get; set; }
    public string Data { get; set; } = "";
}

public sealed class StockRow
{
    public int W { get; set; }
    public int Item { get; set; }
    public int Quantity { get; set; }
    public long Ytd { get; set; }
    public int Orders { get; set; }
    public int RemoteOrders { get; set; }
    public string[] DistrictInfo { get; set; } = [];
    public string Data { get; set; } = "";
}

public sealed partial class OrderRow
{
    public int W { get; set; }
    public int D { get; set; }
    public int Number { get; set; }
    public int C { get; set; }
    public DateTimeOffset Entered { get; set; }
    public int? Carrier { get; set; }
    public int LineCount { get; set; }
    public List<OrderLine> Lines { get; set; } = [];
}

public sealed record OrderLine(
    int Item, int SupplyW, int Quantity, long Amount, string DistrictInfo, DateTimeOffset? Delivered = null);

public sealed record HistoryRow(int W, int D, int CustomerW, int CustomerD, int C, long Cents, string Data);
