using ActorPhysics.Entities;

namespace ActorPhysics.Peers.Shop;

[OrderedIndex(nameof(D), nameof(Last), nameof(First))]
public sealed partial class CustomerRow;

[OrderedIndex(nameof(D), nameof(C), nameof(Number))]
public sealed partial class OrderRow;

public sealed class PaymentRow
{
    public HistoryRow? Entry { get; set; }
}

public sealed record Put<TRow>(TRow Row);
public sealed record Sell(NewOrder Order, long[] Prices) : IRequest<Placed>;
public sealed record Collect(Payment Payment) : IRequest<Paid>;
public sealed record DeliverAll(int Carrier) : IRequest<Delivered>;
public sealed record TakeNumber : IRequest<DistrictRow>;
public sealed record TakeOldest : IRequest<int?>;
public sealed record Receive(long Cents) : IRequest<string>;
public sealed record Take(int D, int Quantity, bool IsRemote) : IRequest<string>;
public sealed record Pay(HistoryRow Entry) : IRequest<Paid>;
public sealed record Charge(long Cents);

public sealed class Row<TRow> : Entity<TRow> where TRow : class, new()
{
    public void Handle(Put<TRow> put) => State = put.Row;
}

public sealed class Warehouse : Entity<WarehouseRow>
{
    public async Task<Placed> HandleAsync(Sell sell)
    {
        var (w, d, c, wanted) = sell.Order;
        var district = this.Get<District>($"{w}:{d}").AskAsync(new TakeNumber());
        var customer = this.States<CustomerRow>().GetAsync($"{w}:{d}-{c}");
        var infos = Task.WhenAll(wanted.Select(line =>
            this.Get<Stock>($"{line.SupplyW}:{line.Item}").AskAsync(new Take(d, line.Quantity, line.SupplyW != w))));
        await Task.WhenAll(district, customer, infos);

        int number = district.Result.NextOrder - 1;
        List<OrderLine> lines = [.. wanted.Select((line, i) =>
            new OrderLine(line.Item, line.SupplyW, line.Quantity, line.Quantity * sell.Prices[i], infos.Result[i]))];
        var order = new OrderRow
        {
            W = w,
            D = d,
            Number = number,
            C = c,
            Entered = Now,
            LineCount = lines.Count,
            Lines = lines,
        };
        await this.Get<Row<OrderRow>>($"{w}:{d}-{number}").AskAsync(new Put<OrderRow>(order));
        return Placed.Of(number, lines, customer.Result!.Discount, State.Tax + district.Result.Tax);
    }

    public async Task<Paid> HandleAsync(Collect collect)
    {
        var (w, d, who, cents) = collect.Payment;
        State.Ytd += cents;
        var district = this.Get<District>($"{w}:{d}").AskAsync(new Receive(cents));
        int c = await EntityShop.FindAsync(this.States<CustomerRow>(), who);
        var entry = new HistoryRow(w, d, who.W, who.D, c, cents, $"{State.Name}    {await district}");
        return await this.Get<Customer>($"{who.W}:{who.D}-{c}").AskAsync(new Pay(entry));
    }

    public async Task<Delivered> HandleAsync(DeliverAll delivery) =>
        new((await Task.WhenAll(Enumerable.Range(1, 10).Select(d => DeliverAsync(d, delivery.Carrier)))).Sum());

    private async Task<int> DeliverAsync(int d, int carrier)
    {
        if (await this.Get<District>($"{Id}:{d}").AskAsync(new TakeOldest()) is not { } number)
        {
            return 0;
        }

        OrderRow order = (await this.States<OrderRow>().GetAsync($"{Id}:{d}-{number}"))!;
        order.Carrier = carrier;
        order.Lines = [.. order.Lines.Select(line => line with { Delivered = Now })];
        await this.Get<Row<OrderRow>>($"{Id}:{d}-{number}").AskAsync(new Put<OrderRow>(order));
        await this.Get<Customer>($"{Id}:{d}-{order.C}").AskAsync(new Charge(order.Lines.Sum(line => line.Amount)));
        return 1;
    }
}

public sealed class District : Entity<DistrictRow>
{
    public DistrictRow Handle(TakeNumber _)
    {
        State.NextOrder++;
        return State;
    }

    public int? Handle(TakeOldest _) => State.NextDelivery < State.NextOrder ? State.NextDelivery++ : null;

    public string Handle(Receive receive)
    {
        State.Ytd += receive.Cents;
        return State.Name;
    }
}

public sealed class Stock : Entity<StockRow>
{
    public string Handle(Take take)
    {
        State.Quantity += (State.Quantity >= take.Quantity + 10 ? 0 : 91) - take.Quantity;
        State.Ytd += take.Quantity;
        State.Orders++;
        State.RemoteOrders += take.IsRemote ? 1 : 0;
        return State.DistrictInfo[take.D - 1];
    }
}

public sealed class Customer : Entity<CustomerRow>
{
    public async Task<Paid> HandleAsync(Pay pay)
    {
        HistoryRow entry = pay.Entry;
        State.Balance -= entry.Cents;
        State.YtdPayment += entry.Cents;
        if (State.BadCredit)
        {
            string data = $"{State.C} {State.D} {State.W} {entry.D} {entry.W} {entry.Cents} {State.Data}";
            State.Data = data[..Math.Min(data.Length, 500)];
        }

        var payment = new PaymentRow { Entry = entry };
        await this.Get<Row<PaymentRow>>($"{Id}-{++State.Payments}").AskAsync(new Put<PaymentRow>(payment));
        return new Paid(State.C, State.Balance);
    }

    public void Handle(Charge charge)
    {
        State.Balance += charge.Cents;
        State.Deliveries++;
    }
}
