namespace ActorPhysics.Samples.Fulfilment;

/// <summary>The read filter hides other tenants' orders. Each query names the tenant too, so that it does not have to read past them.</summary>
internal static class OrderRoutes
{
    private const int PageSize = 5;

    public static void MapOrders(this IEndpointRouteBuilder routes, EntityClient entities)
    {
        EntityStates<OrderState> orders = entities.States<OrderState>(EntityTypes.Order);

        routes.MapPost("/orders/{number}", (string number, Place place, HttpContext http) => entities.TransactAsync(http, place, async transaction =>
        {
            await transaction.Get(EntityTypes.Customer, Tenant.IdOf(place.Customer)).AskAsync(new GetProfile(), cancellation: http.RequestAborted);
            await transaction.Get(EntityTypes.Order, Tenant.IdOf(number)).AskAsync(place, cancellation: http.RequestAborted);
        }));

        routes.MapPost("/orders/{number}/approval", (string number, HttpContext http) =>
            entities.Get(EntityTypes.Order, Tenant.IdOf(number)).AskAsync(new Approve(), http));

        // Answers once the order is paid, or has failed.
        routes.MapGet("/orders/{number}/checkout", (string number, CancellationToken aborted) =>
            orders.WaitUntilAsync(Tenant.IdOf(number), order => order.Step is not (OrderSteps.Reserving or OrderSteps.Charging), aborted));

        routes.MapGet("/orders/{number}/history", (string number, CancellationToken aborted) => entities.Events<IOrderEvent>(EntityTypes.Order)
            .HistoryAsync(Tenant.IdOf(number), cancellation: aborted)
            .Select(happened => new { happened.Time, Kind = happened.Value?.GetType().Name, Details = (object?)happened.Value }));

        routes.MapGet("/customers/{number}/orders", (string number, string? page, CancellationToken aborted) => orders
            .Where(order => order.Tenant == Tenant.Current && order.Customer == number)
            .OrderByDescending(order => order.PlacedAt)
            .ReadAsync(page: page, limit: PageSize, cancellation: aborted));

        routes.MapGet("/stuck-orders", (DateTimeOffset? since, string? page, CancellationToken aborted) =>
        {
            DateTimeOffset threshold = since ?? DateTimeOffset.UtcNow.AddHours(-1);
            return orders
                .Where(order => order.Tenant == Tenant.Current && OrderSteps.Open.Contains(order.Step) && order.StepSince < threshold)
                .ReadAsync(page: page, limit: PageSize, cancellation: aborted);
        });
    }
}
