using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Spaces.Entities;

internal sealed record MoveCoins(int Coins);

[OrderedIndex(nameof(Coins))]
[OrderedIndex(nameof(IsOdd))]
internal sealed class TillState
{
    public int Coins { get; set; }

    public int Moves { get; set; }

    /// <summary>Each transfer moves twice, so an even number of tills is odd.</summary>
    public bool IsOdd { get; set; }
}

internal sealed class Till : Entity<TillState>
{
    public const string Name = "till";

    public void Handle(MoveCoins move)
    {
        State.Coins += move.Coins;
        State.Moves++;
        State.IsOdd = !State.IsOdd;
    }
}
