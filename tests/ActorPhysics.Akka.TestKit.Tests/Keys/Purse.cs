using ActorPhysics.Entities;

namespace ActorPhysics.Akka.Testing.Tests.Keys;

public sealed record Add(long Cents) : IRequest<long>;

public sealed record Put(long Cents);

public sealed record TryTake(long Cents) : IRequest<bool>;

public sealed record Peek : IRequest<long>;

public sealed record Wipe;

public sealed record Announce;

public sealed record Announced;

public sealed record Notify;

public sealed record Buy;

public sealed record Charge : IRequest<long>;

public sealed class PurseState
{
    public long Cents { get; set; }
}

public sealed class Purse : Entity<PurseState>
{
    public long Handle(Add add) =>
        State.Cents + add.Cents < 0 ? throw new RefusedException("Too little.") : State.Cents += add.Cents;

    public void Handle(Put put) => State.Cents += put.Cents;

    public bool Handle(TryTake take) => State.Cents >= take.Cents && (State.Cents -= take.Cents) >= 0;

    public long Handle(Peek _) => State.Cents;

    public void Handle(Wipe _) => this.Erase();

    public void Handle(Announce _) => this.Record(new Announced());

    public void Handle(Notify notify) => Call("outside", notify);

    public void Handle(Buy _) => Call("outside", new Charge());

    public void Handle(Answer<Charge, long> answer) => State.Cents = answer.IsInDoubt ? 1 : 2;
}

internal static class Purses
{
    public static Task<long> AddAsync(this EntityClient entities, string id, long cents) =>
        entities.Get<Purse>(id).AskAsync(new Add(cents));

    public static Task<long> MoveAsync(this EntityClient entities, string from, string to, long cents) =>
        entities.TransactAsync(async transaction =>
    {
        await transaction.Get<Purse>(from).AskAsync(new Add(-cents));
        return await transaction.Get<Purse>(to).AskAsync(new Add(cents));
    });

    public static async Task<long> CentsAsync(this EntityClient entities, string id) =>
        (await entities.States<PurseState>().GetAsync(id))?.Cents ?? 0;
}
