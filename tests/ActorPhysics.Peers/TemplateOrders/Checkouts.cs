using ActorPhysics.Akka;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

public sealed record BeginCheckout;
public sealed record Stamp(string Receipt, string Action) : IRequest<string>;

public sealed class CheckoutState : ProcessState
{
    public string? Receipt { get; set; }
}

/// <summary>A process of three calls. Each adds a word to the reply of the one before, so the last reply shows that all were made.</summary>
public sealed class Checkout : Process<CheckoutState>
{
    public static void Register(ActorPhysicsOptions physics) => physics
        .AddEntity<Checkout>("checkout")
        .ConfigureEffects((effects, _) =>
            effects.AddService<Stamp, string>("stamps", (stamp, _, _) => Task.FromResult($"{stamp.Receipt} {stamp.Action}")));

    public static void Map(WebApplication app) => app.MapPost("/checkouts/{id}/run", async (string id, EntityClient entities) =>
    {
        await entities.Get<Checkout>(id).AskAsync(new BeginCheckout());
        CheckoutState ended = await entities.States<CheckoutState>().WaitForEndAsync(id);
        return ended.Receipt;
    });

    public void Handle(BeginCheckout _) => MoveTo(Reserve);

    private Step Reserve() => Call("stamps", new Stamp(Id, "reserved"), then: Charge);

    private Step Charge(Answer<Stamp, string> reserved) => Call("stamps", new Stamp(reserved.Reply ?? "", "charged"), then: Ship);

    private Step Ship(Answer<Stamp, string> charged) => Call("stamps", new Stamp(charged.Reply ?? "", "shipped"), then: Finish);

    private Step Finish(Answer<Stamp, string> shipped)
    {
        State.Receipt = shipped.Reply;
        return End();
    }
}
