using ActorPhysics.Entities;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Samples.Reservations;

internal sealed record TopUp(uint Cents) : IRequest<long>;
internal sealed record Debit(uint Cents) : IRequest<long>;

/// <summary>Next week's wallet renames one member and adds another. It runs beside the old one.</summary>
internal sealed class WalletState
{
    [FormerName("cents")]
    public long Balance { get; set; }
    public int Points { get; set; }
}

internal sealed class Wallet : Entity<WalletState>
{
    public long Handle(TopUp topUp) => State.Balance += topUp.Cents;

    public long Handle(Debit debit)
    {
        State.Points += Random.Shared.Next(1, 10);
        return debit.Cents <= State.Balance ? State.Balance -= debit.Cents : throw new RefusedException("Please top up your wallet.");
    }
}
