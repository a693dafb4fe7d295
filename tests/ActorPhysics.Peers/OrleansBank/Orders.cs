using Orleans.Concurrency;

namespace ActorPhysics.Peers.OrleansBank;

[GenerateSerializer]
internal sealed class OrderLine
{
    [Id(0)]
    public Guid Article { get; set; }

    [Id(1)]
    public string Title { get; set; } = "";

    [Id(2)]
    public int Items { get; set; }

    [Id(3)]
    public long CentsEach { get; set; }
}

[GenerateSerializer]
internal sealed class OrderState
{
    [Id(0)]
    public long Items { get; set; }

    [Id(1)]
    public List<OrderLine> Lines { get; set; } = [];
}

[GenerateSerializer]
[Immutable]
internal sealed record OrderSummary(long Items, long Cents);

internal interface IOrder : IGrainWithStringKey
{
    Task<OrderSummary> AddOneAsync(int lines);

    [ReadOnly]
    ValueTask<OrderSummary> SummarizeAsync();
}

/// <summary>The order of TemplateOrders, as a grain.</summary>
internal sealed class Order([PersistentState("order")] IPersistentState<OrderState> stored) : Grain, IOrder
{
    public async Task<OrderSummary> AddOneAsync(int lines)
    {
        OrderState order = stored.State;
        for (int line = order.Lines.Count; line < lines; line++)
        {
            order.Lines.Add(new OrderLine { Article = Guid.NewGuid(), Title = $"Article {Random.Shared.Next()}", CentsEach = 250 });
        }

        order.Lines[Random.Shared.Next(lines)].Items++;
        var summary = new OrderSummary(++order.Items, Cents: 0);
        await stored.WriteStateAsync(CancellationToken.None);
        return summary;
    }

    public ValueTask<OrderSummary> SummarizeAsync() =>
        new(new OrderSummary(stored.State.Items, stored.State.Lines.Sum(line => line.Items * line.CentsEach)));
}
