using ActorPhysics.Peers.Shop;

namespace ActorPhysics.Peers.ShopDriver;

/// <summary>Draws the rows and the requests. The skew of the keys shrinks with their ranges.</summary>
internal sealed class ShopData(int warehouses, Random random)
{
    public const int Items = 10_000, Customers = 300, FirstUndelivered = 211;

    private const int Names = 100;

    private static readonly string[] Syllables = ["ba", "ko", "lin", "mar", "nu", "ped", "ros", "sa", "tur", "vel"];

    public IEnumerable<Tables> Rows()
    {
        foreach (int[] items in Enumerable.Range(1, Items).Chunk(1000))
        {
            yield return new Tables { Items = [.. items.Select(ItemOf)] };
            for (int w = 1; w <= warehouses; w++)
            {
                yield return new Tables { Stocks = [.. items.Select(item => StockOf(w, item))] };
            }
        }

        for (int w = 1; w <= warehouses; w++)
        {
            var row = new WarehouseRow { W = w, Name = Text(6, 10), Tax = Between(0, 2000), Ytd = 10_000 * Customers };
            yield return new Tables { Warehouses = [row] };
            for (int d = 1; d <= 10; d++)
            {
                yield return DistrictOf(w, d);
            }
        }
    }

    /// <summary>45% new orders, 43% payments, and 4% of each of the others.</summary>
    public (string Route, object Body) Next(int w)
    {
        int d = Between(1, 10);
        Who who = random.Next(100) < 85 ? WhoIn(w, d) : WhoIn(Other(w), Between(1, 10));
        return random.Next(100) switch
        {
            < 45 => ("new-order", NewOrderIn(w, d)),
            < 88 => ("payment", new Payment(w, d, who, Between(100, 500_000))),
            < 92 => ("order-status", WhoIn(w, d)),
            < 96 => ("delivery", new Delivery(w, Between(1, 10))),
            _ => ("stock-level", new StockLevel(w, d, Between(10, 20))),
        };
    }

    private static string NameOf(int number) => Syllables[number / 10] + Syllables[number % 10];

    private ItemRow ItemOf(int item) =>
        new() { Item = item, Name = Text(14, 24), Price = Between(100, 10_000), Data = Text(26, 50) };

    private StockRow StockOf(int w, int item) => new()
    {
        W = w,
        Item = item,
        Quantity = Between(10, 100),
        DistrictInfo = [.. Enumerable.Range(0, 10).Select(_ => Text(24, 24))],
        Data = Text(26, 50),
    };

    private Tables DistrictOf(int w, int d)
    {
        int[] all = [.. Enumerable.Range(1, Customers)], buyers = [.. all];
        random.Shuffle(buyers);
        var district = new DistrictRow
        {
            W = w,
            D = d,
            Name = Text(6, 10),
            Tax = Between(0, 2000),
            Ytd = Customers * 1000,
            NextOrder = Customers + 1,
            NextDelivery = FirstUndelivered,
        };
        return new Tables
        {
            Districts = [district],
            Customers = [.. all.Select(c => CustomerOf(w, d, c))],
            History = [.. all.Select(c => new HistoryRow(w, d, w, d, c, 1000, Text(12, 24)))],
            Orders = [.. all.Select(number => OrderOf(w, d, number, buyers[number - 1]))],
        };
    }

    private CustomerRow CustomerOf(int w, int d, int c) => new()
    {
        W = w,
        D = d,
        C = c,
        First = Text(8, 16),
        Last = NameOf(c <= Names ? c - 1 : Skewed(31, 0, Names - 1)),
        BadCredit = random.Next(10) == 0,
        Discount = Between(0, 5000),
        Balance = -1000,
        YtdPayment = 1000,
        Payments = 1,
        Data = Text(300, 500),
    };

    private OrderRow OrderOf(int w, int d, int number, int c)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        bool isOpen = number >= FirstUndelivered;
        List<OrderLine> lines = [.. Enumerable.Range(0, Between(5, 15)).Select(_ => new OrderLine(
            Between(1, Items), w, 5, isOpen ? Between(1, 999_999) : 0, Text(24, 24), isOpen ? null : now))];
        return new OrderRow
        {
            W = w,
            D = d,
            Number = number,
            C = c,
            Entered = now,
            Carrier = isOpen ? null : Between(1, 10),
            LineCount = lines.Count,
            Lines = lines,
        };
    }

    // One line in a hundred comes from another warehouse, and one order in a hundred has an item that does not exist.
    private NewOrder NewOrderIn(int w, int d)
    {
        Wanted[] lines = [.. Enumerable.Range(0, Between(5, 15))
            .Select(_ => new Wanted(Skewed(1023, 1, Items), random.Next(100) == 0 ? Other(w) : w, Between(1, 10)))];
        if (random.Next(100) == 0)
        {
            lines[^1] = lines[^1] with { Item = Items + 1 };
        }

        return new NewOrder(w, d, Skewed(127, 1, Customers), lines);
    }

    private Who WhoIn(int w, int d) => random.Next(100) < 60
        ? new Who(w, d, null, NameOf(Skewed(31, 0, Names - 1)))
        : new Who(w, d, Skewed(127, 1, Customers), null);

    private int Other(int w) => warehouses == 1 ? w : ((w + random.Next(warehouses - 1)) % warehouses) + 1;

    private int Skewed(int mask, int least, int most) =>
        (((Between(0, mask) | Between(least, most)) + 17) % (most - least + 1)) + least;

    private int Between(int least, int most) => random.Next(least, most + 1);

    private string Text(int least, int most) =>
        random.GetString("abcdefghijklmnopqrstuvwxyz0123456789", Between(least, most));
}
