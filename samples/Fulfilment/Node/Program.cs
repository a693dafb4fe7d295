using ActorPhysics.Akka;
using ActorPhysics.Samples.Fulfilment;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Services.AddSingleton<IEntityFilter, TenantFilter>();
builder.Services.ConfigureHttpClientDefaults(http => http.AddStandardResilienceHandler());
builder.Services.AddHttpClient(Payments.Destination, client =>
{
    client.BaseAddress = new Uri(builder.Configuration["Payments:Url"]!);
    client.DefaultRequestHeaders.Add("Api-Key", builder.Configuration["Payments:Key"]);
});
builder.Services.AddAkka("fulfilment", akka => akka.WithActorPhysics(physics =>
{
    builder.Configuration.Bind("Physics", physics);
    physics.HandlersOnNodesOnly = true;
    physics.AddEntity<Shop>(EntityTypes.Shop);
    physics.AddEntity<Article>(EntityTypes.Article);
    physics.AddEntity<Customer>(EntityTypes.Customer);
    physics.AddEntity<Order>(EntityTypes.Order);
    physics.ConfigureEffects((effects, services) => effects.AddPayments(services.GetRequiredService<IHttpClientFactory>()));
}));
await builder.Build().RunAsync();
