using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Entities.LongCalls;

internal enum BookingFate
{
    Done,

    /// <summary>It is carried out, and its answer is lost.</summary>
    Failed,

    /// <summary>It is carried out, and never answered.</summary>
    Hangs,
    TurnedAway,
    Refused,
}

/// <summary>One attempt in the provider's books.</summary>
/// <param name="Number">From 1, over all calls.</param>
/// <param name="Fate">What becomes of it unless the caller hangs up.</param>
internal sealed record Booking(int Number, Purchase Purchase, string Key, NodeProcess Caller, WorldTime Began, BookingFate Fate)
{
    private readonly TimeSpan _pausedBefore = Caller.Node.PausedInAll;

    /// <summary>Null while it runs, and if its caller has died meanwhile.</summary>
    public WorldTime? Ended { get; set; }

    public bool HasHungUp { get; set; }

    /// <summary>Whether the caller has heard that its checkpoint is stored.</summary>
    public bool HasCheckpoint { get; set; }

    public bool IsCarriedOut => Fate is not (BookingFate.TurnedAway or BookingFate.Refused);

    public bool IsRunning => Ended is null && Caller.IsAlive;

    public bool IsAnswered => Ended is not null && !HasHungUp;

    public TimeSpan CallerPausedFor => Caller.Node.PausedInAll - _pausedBefore;

    public override string ToString() => $"booking {Number} ({Purchase.Id} to {Purchase.Destination}, from {Caller.Node.Node} at {Began})";
}
