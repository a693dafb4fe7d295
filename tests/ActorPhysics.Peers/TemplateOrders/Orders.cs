using ActorPhysics.Akka;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Entities;
using Akka.Actor;

public sealed record AddOne(int Lines) : IRequest<OrderSummary>;
public sealed record AddAndSend(int Lines) : IRequest<OrderSummary>;
public sealed record Summarize : IRequest<OrderSummary>;
public sealed record OrderSummary(long Items, long Cents);

public sealed class OrderLine
{
    public Guid Article { get; set; }
    public string Title { get; set; } = "";
    public int Items { get; set; }
    public long CentsEach { get; set; }
}

public sealed class OrderState
{
    public long Items { get; set; }
    public List<OrderLine> Lines { get; set; } = [];
}

/// <summary>An order with about 100 bytes in each line, which the benchmark adds to the template.</summary>
public sealed class Order : Entity<OrderState>
{
    public static void Map(WebApplication app)
    {
        app.MapPost("/orders/{lines}/{id}", (int lines, string id, EntityClient entities) =>
            entities.Get<Order>($"{lines}-{id}").AskAsync(new AddOne(lines)));
        app.MapGet("/orders/{lines}/{id}", (int lines, string id, EntityClient entities) =>
            entities.Get<Order>($"{lines}-{id}").AskAsync(new Summarize()));
        app.MapPost("/orders/{lines}/{id}/send", (int lines, string id, EntityClient entities) =>
            entities.Get<Order>($"{lines}-{id}").AskAsync(new AddAndSend(lines)));
        app.MapGet("/delivered", WaitForDeliveryAsync);
        app.MapPost("/watches/{count}", (int count, EntityClient entities) =>
            Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 64 }, (id, _) => BeginWatchAsync(entities, $"idle-{id}")));
    }

    public OrderSummary Handle(AddOne add)
    {
        for (int line = State.Lines.Count; line < add.Lines; line++)
        {
            State.Lines.Add(new OrderLine { Article = Guid.NewGuid(), Title = $"Article {Random.Shared.Next()}", CentsEach = 250 });
        }

        State.Lines[Random.Shared.Next(add.Lines)].Items++;
        return new OrderSummary(++State.Items, Cents: 0);
    }

    public OrderSummary Handle(AddAndSend add)
    {
        var change = new AddOne(add.Lines);
        Send<Order>($"{Id}-copy", change);
        return Handle(change);
    }

    public OrderSummary Handle(Summarize _) => new(State.Items, State.Lines.Sum(line => line.Items * line.CentsEach));

    private static async Task WaitForDeliveryAsync(ActorSystem system, CancellationToken cancellation)
    {
        while ((await OutboxClient.ReadAllAsync(system.GetActorPhysics().Client, most: 0, cancellation)).Values.Any(page => page.PendingCount > 0))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), cancellation);
        }
    }

    /// <summary>The watch goes on for good, as that of an open page does.</summary>
    private static async ValueTask BeginWatchAsync(EntityClient entities, string id)
    {
        await entities.Get<Order>(id).AskAsync(new AddOne(Lines: 1));
        IAsyncEnumerator<EntityChange<OrderState>> changes = entities.States<OrderState>().WatchAsync(id).GetAsyncEnumerator();
        await changes.MoveNextAsync();
        _ = changes.MoveNextAsync().AsTask();
    }
}
