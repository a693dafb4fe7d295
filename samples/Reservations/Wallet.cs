using ActorPhysics.Entities;

namespace ActorPhysics.Samples.Reservations;

internal sealed record TopUp(uint Cents) : IRequest<long>;
internal sealed record Debit(uint Cents) : IRequest<long>;
internal sealed class WalletState { public long Cents { get; set; } }

internal sealed class Wallet : Entity<WalletState>
{
    public long Handle(TopUp topUp) => State.Cents += topUp.Cents;
    public long Handle(Debit debit) => debit.Cents <= State.Cents ? State.Cents -= debit.Cents : throw new RefusedException("Not enough money.");
}
