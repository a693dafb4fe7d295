using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Peers.Shop;

/// <summary>What each system implements. The three writes take effect once for each Idempotency-Key.</summary>
internal interface IShop
{
    public static void Map(WebApplication app, IShop shop)
    {
        app.MapPost("/new-order", shop.NewOrderAsync);
        app.MapPost("/payment", shop.PayAsync);
        app.MapPost("/delivery", shop.DeliverAsync);
        app.MapPost("/order-status", shop.StatusAsync);
        app.MapPost("/stock-level", shop.CountLowStockAsync);
        app.MapPost("/load", shop.LoadAsync);
        app.MapPost("/loaded", shop.FinishLoadingAsync);
        app.MapGet("/dump", shop.DumpAsync);
    }

    Task<Placed> NewOrderAsync(NewOrder order, HttpContext http);

    Task<Paid> PayAsync(Payment payment, HttpContext http);

    Task<Delivered> DeliverAsync(Delivery delivery, HttpContext http);

    Task<Status> StatusAsync(Who who);

    Task<int> CountLowStockAsync(StockLevel level);

    Task LoadAsync(Tables rows);

    Task FinishLoadingAsync();

    Task<Tables> DumpAsync();
}
