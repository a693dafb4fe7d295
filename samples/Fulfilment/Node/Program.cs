using ActorPhysics.Samples.Fulfilment;
using Microsoft.AspNetCore.Builder;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.UseTenantValue("tenant");
builder.Services.ConfigureHttpClientDefaults(http => http.AddStandardResilienceHandler());
builder.Services.AddHttpClient(Payments.Destination, client =>
{
    client.BaseAddress = new Uri(builder.Configuration["Payments:Url"]!);
    client.DefaultRequestHeaders.Add("Api-Key", builder.Configuration["Payments:Key"]);
});
builder.AddActorPhysics("fulfilment", physics =>
{
    physics.AddEntity<Shop>(EntityTypes.Shop);
    physics.AddEntity<Article>(EntityTypes.Article);
    physics.AddEntity<Customer>(EntityTypes.Customer);
    physics.AddEntity<Order>(EntityTypes.Order);
    physics.ConfigureEffects((effects, services) => effects.AddPayments(services.GetRequiredService<IHttpClientFactory>()));
});

// The front end has the routes, so a node serves only its probes.
WebApplication app = builder.Build().UseActorPhysics();
await app.RunActorPhysicsAsync();
