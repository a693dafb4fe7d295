namespace ActorPhysics.Samples.Fulfilment;

internal static class ShopRoutes
{
    public static void MapShop(this IEndpointRouteBuilder routes, EntityClient entities, SalesReport report)
    {
        routes.MapPost("/shop", (Open open, HttpContext http) => entities.Get(EntityTypes.Shop, Tenant.ShopId).AskAsync(open, http));

        routes.MapGet("/shop/months", (CancellationToken aborted) =>
            entities.Events<MonthClosed>(EntityTypes.Shop).HistoryAsync(Tenant.ShopId, cancellation: aborted).Select(closed => closed.Value));

        routes.MapGet("/shop/sales", (CancellationToken aborted) => report.ReadAsync(Tenant.Current, aborted));

        routes.MapPost("/articles/{name}", (string name, Restock restock, HttpContext http) =>
            entities.Get(EntityTypes.Article, Tenant.IdOf(name)).AskAsync(restock, http));
    }
}
