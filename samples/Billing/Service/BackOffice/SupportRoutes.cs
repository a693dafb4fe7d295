namespace ActorPhysics.Samples.Billing;

internal static class SupportRoutes
{
    public static void MapSupport(this WebApplication app)
    {
        var support = app.MapGroup("/support");

        support.MapGet("/overdue", (TimeProvider clock, EntityClient entities, CancellationToken aborted) => entities
            .States<InvoiceState>()
            .Where(invoice => invoice.OverdueAt < clock.GetUtcNow())
            .ReadAllAsync(aborted)
            .Select(found => new { Id = found.Key, found.Value.Step, found.Value.Attempts, found.Value.OverdueAt }));

        support.MapGet("/failing", (EntityClient entities, CancellationToken aborted) => entities.ReadFailuresAsync("invoice", aborted));

        support.MapGet("/invoices/{month}", (string month, string? page, EntityClient entities, CancellationToken aborted) => entities
            .States<InvoiceState>()
            .Where(invoice => invoice.Month == month)
            .ReadAsync(page: page, cancellation: aborted));

        support.MapGet("/steps/{month}", (string month, EntityClient entities, CancellationToken aborted) => entities
            .States<InvoiceState>()
            .Where(invoice => invoice.Month == month)
            .CountByAsync(invoice => invoice.Step!, aborted));

        // One invoice can have lines of several plans, so this adds up lines where SumByAsync would add up invoices.
        support.MapGet("/revenue/{month}", (string month, EntityClient entities, CancellationToken aborted) => entities
            .States<InvoiceState>()
            .Where(invoice => invoice.Month == month && invoice.Step == "Paid")
            .ReadAllAsync(aborted)
            .SelectMany(found => found.Value.Lines)
            .AggregateBy(line => line.Plan, seed: 0L, (sum, line) => sum + line.Cents)
            .ToDictionaryAsync(cancellationToken: aborted));

        support.MapGet("/customers", (string name, string? page, EntityClient entities, CancellationToken aborted) => entities
            .States<CustomerState>()
            .Where(customer => customer.LowerCaseName.StartsWith(name.ToLowerInvariant(), StringComparison.Ordinal))
            .ReadAsync(page: page, limit: 50, cancellation: aborted));

        // This question is too rare to deserve an index.
        support.MapGet("/customers-with-credit/{country}", (string country, EntityClient entities, CancellationToken aborted) => entities
            .States<CustomerState>()
            .Scan(customer => customer.Country == country && customer.CreditCents > 0)
            .CountAsync(aborted));
    }
}
