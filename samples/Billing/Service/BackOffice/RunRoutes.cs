namespace ActorPhysics.Samples.Billing;

internal static class RunRoutes
{
    public static void MapRuns(this WebApplication app)
    {
        Map<BillMonth>(app, InvoiceRun.Type);
        Map<AddCredit>(app, CreditRun.Type);
    }

    private static void Map<TMessage>(WebApplication app, string type)
    {
        var run = app.MapGroup($"/{type}s/{{id}}");
        run.MapPost("", (string id, StartJob<TMessage> start, EntityClient entities, HttpContext http) =>
            entities.Get(type, id).AskAsync(start, http));
        run.MapPost("/stop", (string id, EntityClient entities, HttpContext http) =>
            entities.Get(type, id).AskAsync(new StopJob(), http));
        run.MapGet("", async (string id, EntityClient entities, CancellationToken aborted) =>
            await entities.States<JobState>(type).GetAsync(id, aborted) is { } found ? Results.Ok(found) : Results.NotFound());
    }
}
