namespace ActorPhysics.Samples.Billing;

internal static class InvoiceRoutes
{
    public static void MapInvoices(this WebApplication app)
    {
        var invoice = app.MapGroup("/invoices/{id}");
        invoice.MapPost("/transfer", (string id, EntityClient entities, HttpContext http) =>
            entities.Get<Invoice>(id).AskAsync(new BookTransfer(), http));
        invoice.MapPost("/void", (string id, EntityClient entities, HttpContext http) =>
            entities.Get<Invoice>(id).AskAsync(new VoidInvoice(), http));
        invoice.MapGet("", async (string id, EntityClient entities, CancellationToken aborted) =>
            await entities.States<InvoiceState>().GetAsync(id, aborted) is { } found ? Results.Ok(found) : Results.NotFound());
        invoice.MapGet("/timeline", (string id, EntityClient entities, CancellationToken aborted) => entities.Events<StepEntered>("invoice")
            .HistoryAsync(id, cancellation: aborted)
            .Select(entered => new { entered.Time, entered.Value?.Step }));

        app.MapPost("/webhook", (ChargeReport report, EntityClient entities, HttpContext http) =>
            entities.Get<Invoice>(Invoice.IdIn(report.Reference)).AskAsync(report, http));
    }
}
