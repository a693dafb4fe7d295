using System.Text.Json.Nodes;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Crashes;

/// <summary>The way by which a catalog meets the <see cref="Bug"/>.</summary>
public enum Route
{
    Call,
    Transaction,
    Timer,
    Message,
    Function,
    Consumer,
    Migration,
}

public sealed record Plan(Route Route);

public sealed record Rebuild;

public sealed record Publish : IRequest<int>;

public sealed record Planned;

public sealed record Count(int More) : IRequest<int>;

public sealed class CatalogState
{
    public int Done { get; set; }

    public bool IsPlanned { get; set; }
}

public sealed class Catalog : Entity<CatalogState>
{
    public const string Name = "catalog";

    public void Handle(Plan plan)
    {
        State.IsPlanned = true;
        switch (plan.Route)
        {
            case Route.Timer:
                SetTimer("rebuild", TimeSpan.Zero, new Rebuild());
                break;
            case Route.Message:
                Send<Catalog>(Id, new Rebuild());
                break;
            case Route.Function:
                Call("press", new Publish());
                break;
            case Route.Consumer:
                this.Record(new Planned());
                break;
        }
    }

    public async Task HandleAsync(Rebuild _) => State.Done += await Bug.MeetLaterAsync();

    public void Handle(Answer<Publish, int> answer) => State.Done += answer.Reply;

    public int Handle(Count count) => State.Done += count.More;
}

public sealed class LaterCatalogState
{
    public int Done { get; set; }

    public bool IsPlanned { get; set; }

    [MigrationStep(1)]
    private static void Recount(JsonObject json) => json["done"] = Bug.Meet();
}

public sealed class LaterCatalog : Entity<LaterCatalogState>
{
    public int Handle(Count count) => State.Done += count.More;
}
