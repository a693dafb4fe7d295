using ActorPhysics.Entities;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Compares what the service says with the cast and the provider's books.</summary>
internal sealed class Audit(Cast cast, Cluster cluster, MockProvider provider, Checklist checks)
{
    public async Task CheckRollbackAsync()
    {
        await checks.CompareSoonAsync(
            "the invoices whose notice has expired are listed as failing, with the name of the missing step",
            Cast.Expired.Select(each => (each.Invoice, true)),
            async () => (await ReadFailuresAsync()).Select(each => (each.Id, each.Reason.Contains("NoticeExpired", StringComparison.Ordinal))));
        await CheckStepsAsync(
            "they wait, and all other invoices have ended",
            cast.UpToRollback,
            each => Cast.Expired.Contains(each) ? "FinalNotice" : each.LastStep);
    }

    public Task CheckDeploymentAsync() =>
        CheckStepsAsync("the waiting invoices have gone on", cast.UpToRollback, each => each.LastStep);

    /// <param name="fifth">The run charged this many cards before the backup, and three times as many after.</param>
    public void CheckRestore(Comparison found, int fifth)
    {
        // A charge from before the backup waits too, if its reply came after it.
        checks.Compare(
            "the charges of the lost history wait under their first keys, and so do those that were never made",
            [(true, fifth, fifth)],
            [(found.Dropped.Length >= 2 * fifth, found.Known.Length, found.New.Length)]);
    }

    public void CheckPutBack(Comparison found, Subscriber customer) => checks.Compare(
        "the charge that was pending in the backup waits again, and nothing else",
        provider.Book.Statement.Where(each => Invoice.IdIn(each.Charge.Reference) == customer.Invoice)
            .Select(each => each.Key),
        [.. found.Dropped, .. found.Known, .. found.New]);

    public void CheckNoChargeSince(int requests) =>
        checks.Compare("no charge has reached the provider before the release", [requests], [provider.ChargeRequests]);

    public Task CheckInvoicesAsync() => CheckStepsAsync(
        $"each of the {cast.All.Length} invoices has ended as planned", cast.All, each => each.LastStep);

    /// <summary>Returns whether these checks and all earlier ones have passed.</summary>
    public async Task<bool> CheckEndAsync()
    {
        await CheckInvoicesAsync();
        await checks.CompareSoonAsync(
            "only the defaulters' subscriptions have ended, and those who came after the backup are lost",
            cast.All.Select(each => (each.Id, each.LastStep == "WrittenOff")),
            async () => (await ReadAllAsync<CustomerState>("/support/customers?name="))
                .Select(each => (each.Key, each.Value.IsCancelled)));
        await checks.CompareSoonAsync("no invoice is failing", [], ReadFailuresAsync);
        Dictionary<string, InvoiceState> invoices = await ReadInvoicesAsync();
        checks.Compare(
            "the numbers have no gap and no repeat",
            Enumerable.Range(1, cast.All.Length).Select(number => $"{Cast.Month[..4]}/{number}"),
            invoices.Values.Select(invoice => invoice.Number));
        checks.Compare(
            "each credit was deducted once",
            cast.All.Select(each => (each.Invoice, each.Cents)),
            invoices.Select(each => (each.Key, each.Value.Cents)));
        checks.Compare("no credit is left", [0], [await cluster.GetAsync<int>("/support/customers-with-credit/NL")]);
        checks.Compare(
            "the revenue is the sum of the paid invoices",
            [KeyValuePair.Create(Cast.Plan, cast.All.Where(each => each.LastStep == "Paid").Sum(each => each.Cents))],
            await cluster.GetAsync<Dictionary<string, long>>($"/support/revenue/{Cast.Month}"));
        CheckProvidersBooks();
        return checks.HasPassed;
    }

    private void CheckProvidersBooks()
    {
        checks.Compare(
            "the provider charged each invoice that was paid by card or voided once, and no other",
            cast.All.Where(each => each.Card != Cards.Declined || each == Cast.NewCard)
                .Select(each => (each.Invoice, each.Cents)),
            provider.Charges.Where(charge => charge.Card != Cards.Declined).Select(charge => (Invoice.IdIn(charge.Reference), charge.AmountCents)));
        checks.Compare("it refunded the voided one once", [Cast.Voided.Invoice], provider.Refunds.Select(refund => Invoice.IdIn(refund.Reference)));
        checks.Compare(
            "it declined each bad card four times",
            cast.All.Where(each => each.Card == Cards.Declined).SelectMany(each => Enumerable.Repeat(each.Invoice, 4)),
            provider.Charges.Where(charge => charge.Card == Cards.Declined).Select(charge => Invoice.IdIn(charge.Reference)));
        checks.Compare("it mailed each final notice once", Cast.Notified.Select(each => each.Id), provider.FinalNotices);
    }

    private Task CheckStepsAsync(string claim, Subscriber[] subscribers, Func<Subscriber, string?> step) => checks.CompareSoonAsync(
        claim,
        subscribers.Select(each => (each.Invoice, step(each))),
        async () => (await ReadInvoicesAsync()).Select(each => (each.Key, each.Value.Step)));

    private Task<Dictionary<string, InvoiceState>> ReadInvoicesAsync() =>
        ReadAllAsync<InvoiceState>($"/support/invoices/{Cast.Month}?");

    /// <param name="url">It has a query, to which the page is added.</param>
    private async Task<Dictionary<string, TState>> ReadAllAsync<TState>(string url)
        where TState : class
    {
        // An invoice that changes its step meanwhile can be on two pages.
        Dictionary<string, TState> states = [];
        string? query = "";
        while (query is not null)
        {
            var page = await cluster.GetAsync<EntityPage<TState>>(url + query);
            foreach ((string id, TState state) in page.Items)
            {
                states[id] = state;
            }

            query = page.Next is null ? null : $"&page={Uri.EscapeDataString(page.Next)}";
        }

        return states;
    }

    private async Task<IEnumerable<Failure>> ReadFailuresAsync() => (await cluster.GetAsync<Failures>("/support/failing")).Items;

    private sealed record Failure(string Id, string Reason);

    private sealed record Failures(Failure[] Items);
}
