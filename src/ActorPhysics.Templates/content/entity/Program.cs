#if (sql && !postgres)
using ActorPhysics.Akka;
#endif
using ActorPhysics.Entities;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddOpenApi();
builder.AddActorPhysics("bank", physics =>
{
#if (postgres)
    physics.ProviderName = "PostgreSQL.15";
#elif (sql)
    physics.Journal = PhysicsJournalKind.Sql;
#endif
    physics.NeedsAuthorization = true; // outside Development, each route must say who may call it
    physics.AddEntity<Account>("account");
});

var app = builder.Build();
app.UseActorPhysics();
app.MapOpenApi();

app.MapPost("/deposits", (Deposit deposit, EntityClient entities, HttpContext http) =>
    entities.Get<Account>(deposit.Account).AskAsync(deposit, http));

app.MapPost("/transfers", (Transfer transfer, EntityClient entities, HttpContext http) =>
    entities.TransactAsync(http, transfer, async transaction =>
    {
        Balance left = await transaction.Get<Account>(transfer.From).AskAsync(new Withdraw(transfer.Cents));
        await transaction.Get<Account>(transfer.To).AskAsync(new Deposit(transfer.To, transfer.Cents));
        return left;
    }));

app.MapGet("/accounts/{id}", async (string id, EntityClient entities) => await entities.States<AccountState>().GetAsync(id) ?? new());
app.MapGet("/accounts/{id}/events", (string id, EntityClient entities) => entities.States<AccountState>().WatchAsEvents(id));

await app.RunActorPhysicsAsync();

sealed record Transfer(string From, string To, uint Cents);
