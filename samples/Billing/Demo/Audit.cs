using ActorPhysics.Entities;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Compares what the service says with the cast and the provider's books.</summary>
internal sealed class Audit(Cluster cluster, MockProvider provider, Checklist checks)
{
    public async Task CheckRollbackAsync()
    {
        await checks.CompareSoonAsync(
            "the invoices whose notice has expired are listed as failing, with the name of the missing step",
            Cast.Expired.Select(each => (each.Invoice, true)),
            async () => (await ReadFailuresAsync()).Select(each => (each.Id, each.Reason.Contains("NoticeExpired", StringComparison.Ordinal))));
        await CheckStepsAsync(
            "they wait, and all other invoices have ended",
            Cast.UpToRollback,
            each => Cast.Expired.Contains(each) ? "FinalNotice" : each.LastStep);
    }

    public Task CheckDeploymentAsync() => CheckStepsAsync("the waiting invoices have gone on", Cast.UpToRollback, each => each.LastStep);

    /// <summary>Returns whether these checks and all earlier ones have passed.</summary>
    public async Task<bool> CheckEndAsync(int repeatsBeforeRestore)
    {
        await CheckStepsAsync($"each of the {Cast.All.Length} invoices has ended as planned", Cast.All, each => each.LastStep);
        int repeats = provider.Repeats.Count - repeatsBeforeRestore;
        checks.Compare($"the restored cluster sent charges again under their first keys ({repeats} times)", [true], [repeats > 0]);
        await checks.CompareSoonAsync("no invoice is failing", [], ReadFailuresAsync);
        Dictionary<string, InvoiceState> invoices = await ReadInvoicesAsync();
        checks.Compare(
            "the numbers have no gap and no repeat",
            Enumerable.Range(1, Cast.All.Length).Select(number => $"{Cast.Month[..4]}/{number}"),
            invoices.Values.Select(invoice => invoice.Number));
        checks.Compare(
            "each credit was deducted once",
            Cast.All.Select(each => (each.Invoice, each.Cents)),
            invoices.Select(each => (each.Key, each.Value.Cents)));
        checks.Compare("no credit is left", [0], [await cluster.GetAsync<int>("/support/customers-with-credit/NL")]);
        checks.Compare(
            "the revenue is the sum of the paid invoices",
            [KeyValuePair.Create(Cast.Plan, Cast.All.Where(each => each.LastStep == "Paid").Sum(each => each.Cents))],
            await cluster.GetAsync<Dictionary<string, long>>($"/support/revenue/{Cast.Month}"));
        CheckProvidersBooks();
        return checks.HasPassed;
    }

    private void CheckProvidersBooks()
    {
        checks.Compare(
            "the provider charged each invoice that was paid by card or voided once, and no other",
            Cast.All.Where(each => each.Card != Cards.Declined || each == Cast.NewCard).Select(each => (each.Invoice, each.Cents)),
            provider.Charges.Where(charge => charge.Card != Cards.Declined).Select(charge => (Invoice.IdIn(charge.Reference), charge.AmountCents)));
        checks.Compare("it refunded the voided one once", [Cast.Voided.Invoice], provider.Refunds.Select(refund => Invoice.IdIn(refund.Reference)));
        checks.Compare(
            "it declined each bad card four times",
            Cast.All.Where(each => each.Card == Cards.Declined).SelectMany(each => Enumerable.Repeat(each.Invoice, 4)),
            provider.Charges.Where(charge => charge.Card == Cards.Declined).Select(charge => Invoice.IdIn(charge.Reference)));
        checks.Compare("it mailed each final notice once", Cast.Notified.Select(each => each.Id), provider.FinalNotices);
    }

    private Task CheckStepsAsync(string claim, Subscriber[] subscribers, Func<Subscriber, string?> step) => checks.CompareSoonAsync(
        claim,
        subscribers.Select(each => (each.Invoice, step(each))),
        async () => (await ReadInvoicesAsync()).Select(each => (each.Key, each.Value.Step)));

    private async Task<Dictionary<string, InvoiceState>> ReadInvoicesAsync()
    {
        // An invoice that changes its step meanwhile can be on two pages.
        Dictionary<string, InvoiceState> invoices = [];
        string? query = "";
        while (query is not null)
        {
            var page = await cluster.GetAsync<EntityPage<InvoiceState>>($"/support/invoices/{Cast.Month}{query}");
            foreach ((string id, InvoiceState invoice) in page.Items)
            {
                invoices[id] = invoice;
            }

            query = page.Next is null ? null : $"?page={Uri.EscapeDataString(page.Next)}";
        }

        return invoices;
    }

    private async Task<IEnumerable<Failure>> ReadFailuresAsync() => (await cluster.GetAsync<Failures>("/support/failing")).Items;

    private sealed record Failure(string Id, string Reason);

    private sealed record Failures(Failure[] Items);
}
