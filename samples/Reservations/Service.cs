using ActorPhysics.Akka;
using ActorPhysics.Entities;
using Akka.Hosting;

namespace ActorPhysics.Samples.Reservations;

internal static class Service
{
    public static WebApplication Build(WebApplicationBuilder builder)
    {
        builder.Services.AddEntityClient().AddAkka("reservations", akka => akka.WithActorPhysics(physics =>
        {
            builder.Configuration.Bind("Physics", physics.AddEntity<Show>("show").AddEntity<Seat>("seat").AddEntity<Wallet>("wallet"));
            physics.ConfigureEffects((effects, _) => effects.AddWebService("cards", new Uri(builder.Configuration["Cards"]!)));
        }));

        WebApplication app = builder.Build();
        EntityClient entities = app.Services.GetRequiredService<EntityClient>();
        EntityStates<SeatState> seats = entities.States<SeatState>();
        app.UseEntityProblemDetails();
        app.MapPost("/shows/{id}", (string id, Open open, HttpContext http) => entities.Get<Show>(id).AskAsync(open, http));
        app.MapGet("/shows/{id}", (string id, CancellationToken aborted) => entities.States<ShowState>().GetAsync(id, aborted));
        app.MapGet("/shows/{id}/seats", (string id) => seats.WatchAllAsEvents($"{id}/", seat => seat.Status));
        app.MapPost("/wallets/{id}", (string id, TopUp topUp, HttpContext http) => entities.Get<Wallet>(id).AskAsync(topUp, http));
        app.MapGet("/wallets/{id}", (string id, CancellationToken aborted) => entities.States<WalletState>().GetAsync(id, aborted));
        app.MapGet("/reservations/{customer}", (string customer, string? page, CancellationToken aborted) =>
            seats.FindAsync(seat => seat.Customer, customer, page, cancellation: aborted));
        app.MapPost("/holds/{*seat}", (string seat, Hold hold, HttpContext http) => entities.Get<Seat>(seat).AskAsync(hold, http));
        app.MapPost("/payments/{*seat}", (string seat, PayByCard pay, HttpContext http) => entities.Get<Seat>(seat).AskAsync(pay, http));
        app.MapPost("/purchases/{*seat}", (string seat, Buy buy, HttpContext http) => entities.TransactAsync(http, buy, async transaction =>
        {
            uint cents = await transaction.Get<Seat>(seat).AskAsync(buy, cancellation: http.RequestAborted);
            return await transaction.Get<Wallet>(buy.Customer).AskAsync(new Debit(cents), cancellation: http.RequestAborted);
        }));
        return app;
    }
}
