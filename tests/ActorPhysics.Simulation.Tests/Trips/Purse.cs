using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>Replies with the new balance.</summary>
internal sealed record AddCoins(int Coins) : IRequest<int>;

internal sealed class PurseState
{
    public int Coins { get; set; }
}

internal sealed class Purse : Entity<PurseState>
{
    public const string Name = "purse";

    public int Handle(AddCoins add)
    {
        if (State.Coins + add.Coins < 0)
        {
            throw new RefusedException("The purse has too few coins.");
        }

        State.Coins += add.Coins;
        return State.Coins;
    }
}
