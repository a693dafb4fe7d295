namespace ActorPhysics.Samples.Billing;

internal static class LivePage
{
    public static void MapLivePage(this WebApplication app)
    {
        app.MapGet("/", () => Resource("index.html", "text/html"));
        app.MapGet("/invoices.js", () => Resource("invoices.js", "text/javascript"));
        app.MapGet("/invoice-changes", (EntityClient entities) => entities.States<InvoiceState>()
            .WatchAllAsEvents("", invoice => new { invoice.Number, invoice.Cents, invoice.Attempts, invoice.Step }));
    }

    private static IResult Resource(string name, string type) => Results.Stream(typeof(LivePage).Assembly.GetManifestResourceStream(name)!, type);
}
