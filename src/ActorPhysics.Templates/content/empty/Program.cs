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

    // Register each entity here, as in physics.AddEntity<Order>("order").
});

var app = builder.Build();
app.UseActorPhysics();
app.MapOpenApi();

await app.RunActorPhysicsAsync();
