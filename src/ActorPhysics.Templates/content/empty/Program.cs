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
    physics.NeedsRemoteTls = true; // whoever reaches Akka.Remote without TLS can read and change all data

    // Register each entity here, as in physics.AddEntity<Order>("order").
});

var app = builder.Build();
app.UseActorPhysics();
app.MapOpenApi();

await app.RunActorPhysicsAsync();
