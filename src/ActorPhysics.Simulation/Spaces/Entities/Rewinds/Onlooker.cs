using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Spaces.Entities.Rewinds;

internal sealed class OnlookerState
{
    /// <summary>The highest mark that a message has had.</summary>
    public int Mark { get; set; }

    public Dictionary<int, int> TimesByOrder { get; } = [];
}

/// <summary>An entity that is never put back.</summary>
internal sealed class Onlooker : Entity<OnlookerState>
{
    public const string Name = "onlooker";
    public const string Outside = "outside";

    public void Handle(News news)
    {
        State.Mark = Math.Max(State.Mark, news.Mark);
        State.TimesByOrder[news.Order] = State.TimesByOrder.GetValueOrDefault(news.Order) + 1;
    }
}

internal sealed record Confide;

internal sealed class GuestState
{
    public bool HasSecret { get; set; }

    public int News { get; set; }
}

/// <summary>An entity of the set that a client erases at any time.</summary>
internal sealed class Guest : Entity<GuestState>
{
    public const string Name = "guest";
    public const int Count = 3;

    public static string IdOf(int number) => $"g{number % Count}";

    public void Handle(Confide _) => State.HasSecret = true;

    public void Handle(News _) => State.News += Exists ? 1 : 0;

    public void Handle(Forget _) => this.Erase();
}
