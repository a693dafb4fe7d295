using ActorPhysics.Entities;
using ActorPhysics.Peers.Shop;
using Akka.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.AddActorPhysics(
    "shop",
    physics => physics
        .AddEntity<Warehouse>("warehouse")
        .AddEntity<District>("district@warehouse")
        .AddEntity<Customer>("customer@warehouse")
        .AddEntity<Stock>("stock@warehouse")
        .AddEntity<Row<OrderRow>>("order@warehouse")
        .AddEntity<Row<PaymentRow>>("payment@warehouse")
        .AddEntity<Row<ItemRow>>("item"),
    beforeNode: (akka, _) => akka.AddHocon(builder.Configuration["Hocon"] ?? "", HoconAddMode.Prepend));

var app = builder.Build();
app.UseActorPhysics();
IShop.Map(app, new EntityShop(app.Services.GetRequiredService<EntityClient>()));
await app.RunActorPhysicsAsync();
