namespace ActorPhysics.Samples.Billing;

internal static class CustomerRoutes
{
    public static void MapCustomers(this WebApplication app)
    {
        var customer = app.MapGroup("/customers/{id}");
        customer.MapPost("", (string id, Subscribe subscribe, EntityClient entities, HttpContext http) =>
            entities.Get<Customer>(id).AskAsync(subscribe, http));
        customer.MapPost("/plan", (string id, SwitchPlan plan, EntityClient entities, HttpContext http) =>
            entities.Get<Customer>(id).AskAsync(plan, http));
        customer.MapPost("/card", (string id, ReplaceCard card, EntityClient entities, HttpContext http) =>
            entities.Get<Customer>(id).AskAsync(card, http));
        customer.MapPost("/usage", (string id, ReportUsage usage, EntityClient entities, HttpContext http) =>
            entities.Get<Customer>(id).AskAsync(usage, http));
        customer.MapPost("/cancellation", (string id, EntityClient entities, HttpContext http) =>
            entities.Get<Customer>(id).AskAsync(new CancelSubscription(), http));
        customer.MapPost("/erasure", (string id, EntityClient entities, HttpContext http) =>
            entities.Get<Customer>(id).AskAsync(new ErasePerson(), http));
        customer.MapGet("", async (string id, EntityClient entities, CancellationToken aborted) =>
            await entities.States<CustomerState>().GetAsync(id, aborted) is { } found ? Results.Ok(found) : Results.NotFound());
    }
}
