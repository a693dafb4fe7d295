using ActorPhysics.Akka;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using Akka.Actor;

/// <summary>The route that the template has for entities only.</summary>
internal sealed class Transfers(PhysicsNode node)
{
    private readonly MachineSpaceClient<Deposit, Balance, AskBalance, Balance> _bank = node.MachineSpace(new Bank(), "bank");

    public static void Map(WebApplication app)
    {
        Transfers? shared = null;
        app.MapPost("/transfers", (Transfer transfer, ActorSystem system) => (shared ??= new(system.GetActorPhysics())).RunAsync(transfer));
    }

    private async Task<IResult> RunAsync(Transfer transfer)
    {
        TransactionStep withdrawal = _bank.Do(new Deposit(transfer.From, -transfer.Cents));
        TransactionOutcome outcome = await node.Transactions.ExecuteAsync([withdrawal, _bank.Do(new Deposit(transfer.To, transfer.Cents))]);
        return outcome.IsCommitted ? Results.Ok(_bank.ResultOf(outcome, withdrawal)) : Results.Problem(outcome.Detail);
    }
}

internal sealed record Transfer(string From, string To, uint Cents);
