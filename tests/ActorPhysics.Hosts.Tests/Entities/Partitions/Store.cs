using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Partitions;

/// <summary>Takes one of an article, and replies with how many articles the store has in stock.</summary>
public sealed record Sell(string Article, bool ReadsFirst = false) : IRequest<long>;

public sealed record SellLater(string Article);

public sealed record Restock(int Count);

public sealed record Withdraw;

public sealed record Sold(int Left);

public sealed class StoreState
{
    public int Sales { get; set; }
}

[OrderedIndex(nameof(Count))]
public sealed class ArticleState
{
    public string Id { get; set; } = "";

    public int Count { get; set; }

    public string Text { get; set; } = "";
}

public sealed class Article : Entity<ArticleState>
{
    public const string Name = "article@store";

    public void Handle(Restock restock)
    {
        State.Count += State.Count + restock.Count >= 0 ? restock.Count : throw new RefusedException("Sold out.");
        this.Record(new Sold(State.Count));
    }

    public void Handle(Withdraw _) => this.Erase();
}

public sealed class Store : Entity<StoreState>
{
    /// <summary>Stands for a client from the constructor.</summary>
    public static EntityClient? Injected { get; set; }

    public static void Register(StateMachineRegistry machines) =>
        machines.AddEntity<Store>("store").AddEntity<Article>(Article.Name);

    public async Task<long> HandleAsync(Sell sell)
    {
        if (sell.ReadsFirst)
        {
            await Injected!.States<ArticleState>().GetAsync($"{Id}:{sell.Article}");
        }

        State.Sales++;
        await this.Get<Article>($"{Id}:{sell.Article}").AskAsync(new Restock(-1));
        return await this.States<ArticleState>().InPartition(Id).Where(article => article.Count > 0).CountAsync();
    }

    public void Handle(SellLater later) => SetTimer("sell", TimeSpan.Zero, new Sell(later.Article));
}
