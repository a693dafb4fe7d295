using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Puts a bed into a ward, which pays a coin for it.</summary>
/// <param name="CountsOther">Whether the bed also notes how many the other ward has.</param>
/// <param name="IsRefused">Whether to refuse once everything is done.</param>
internal sealed record AddBed(string Ward, int Number, bool CountsOther, bool IsRefused);

/// <summary>Has the ward send itself the request.</summary>
internal sealed record AddBedLater(AddBed Request);

internal sealed record LendCoins(string To, int Coins);

internal sealed record PlaceBed(BedState State);

internal sealed class WardState
{
    public int Coins { get; set; }
}

[OrderedIndex(nameof(Place))]
internal sealed class BedState
{
    /// <summary>One more than that of its ward's last bed, which a query has found.</summary>
    public int Place { get; set; }

    /// <summary>How many the other ward had; null if nobody has asked.</summary>
    public int? Others { get; set; }

    public bool IsRefused { get; set; }
}

internal sealed class Bed : Entity<BedState>
{
    public const string Name = "bed@ward";

    public void Handle(PlaceBed place) => State = Exists ? throw new RefusedException("The bed exists.") : place.State;
}

internal sealed class Ward : Entity<WardState>
{
    public const string Name = "ward";

    /// <summary>They lie in different halves of the space.</summary>
    public static readonly string[] Ids = ["a", "c"];

    /// <summary>The same for a handler and for a caller's transaction.</summary>
    public static async Task PlaceAsync(AddBed add, EntityStates<BedState> beds, Func<string, EntityRef> bedOf)
    {
        EntityStates<BedState> own = beds.InPartition(add.Ward);
        KeyValuePair<string, BedState>? last =
            await own.OrderByDescending(bed => bed.Place).FirstOrDefaultAsync().ConfigureAwait(true);
        var state = new BedState { Place = last?.Value.Place + 1 ?? 1, IsRefused = add.IsRefused };
        if (add.CountsOther)
        {
            EntityStates<BedState> other = beds.InPartition(Ids.First(id => id != add.Ward));
            state.Others = (int)await other.Where(bed => bed.Place > 0).CountAsync().ConfigureAwait(true);
        }

        await bedOf($"{add.Ward}:{add.Number}").AskAsync(new PlaceBed(state)).ConfigureAwait(true);
        if (add.IsRefused)
        {
            throw new RefusedException("The bed was not wanted.");
        }
    }

    public void Handle(MoveCoins move) => State.Coins += move.Coins;

    public void Handle(AddBedLater later) => Send<Ward>(Id, later.Request);

    public Task HandleAsync(AddBed add)
    {
        State.Coins--;
        return PlaceAsync(add, this.States<BedState>(), this.Get<Bed>);
    }

    public Task HandleAsync(LendCoins lend)
    {
        State.Coins -= lend.Coins;
        return this.Get<Ward>(lend.To).AskAsync(new MoveCoins(lend.Coins));
    }
}
