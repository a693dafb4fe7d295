using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Bills four groups of customers through deployments, a rollback, a restore and a put-back.</summary>
internal sealed class Scenario(Cast cast, Cluster cluster, MockProvider provider, CancellationToken cancellation)
{
    private readonly Audit _audit = new(cast, cluster, provider, new Checklist(cancellation));
    private readonly Operator _operator = new(cluster, cancellation);

    // Some jobs are slow, so that the kills and the backup fall into them.
    private int SlowRatePerSecond => 10 * cast.Size;

    private int FifthOfRun => cast.BackedUp.Length / 5;

    public async Task<bool> RunAsync()
    {
        Console.WriteLine($"Starting three nodes. Follow the invoices at {cluster.UrlOf(2)}");
        await cluster.StartAllAsync(Cluster.FirstBuild);
        await SubscribeAsync(cast.Credited);

        Console.WriteLine("Giving a credit and billing a month, while each node is killed and comes back as the next build.");
        await cluster.PostAsync("/credit-runs/apology", new StartJob<AddCredit>(new(Cast.CreditCents), SlowRatePerSecond));
        await Task.WhenAll(cluster.RollOutAsync(Cluster.NextBuild), BillAfterCreditAsync());
        await VoidDuringChargeAsync();

        Console.WriteLine("Billing customers whose cards are declined, until they have the next build's final notice.");
        await SubscribeAsync(Cast.Notified);
        await BillAsync("notified");
        await UntilAsync(() => provider.FinalNotices.Count() >= Cast.Notified.Length);

        Console.WriteLine("Killing all nodes, and rolling back to the first build.");
        cluster.KillAll();
        await cluster.StartAllAsync(Cluster.FirstBuild);
        await cluster.PostAsync($"/invoices/{Cast.Transfer.Invoice}/transfer");
        await SubscribeAsync(cast.Latecomers);
        await BillAsync("latecomers");
        await _audit.CheckRollbackAsync();
        await cluster.PostAsync($"/customers/{Cast.NewCard.Id}/card", new ReplaceCard(Cards.Good));
        await UntilAsync(async () => (await cluster.GetAsync<InvoiceState>($"/invoices/{Cast.NewCard.Invoice}")).Card == Cards.Good);

        Console.WriteLine("Deploying the next build again.");
        await cluster.RollOutAsync(Cluster.NextBuild);
        await _audit.CheckDeploymentAsync();

        Console.WriteLine("Taking a backup in the middle of a billing run, which then charges most other cards.");
        Subscriber pending = await BackUpDuringRunAsync();
        await LoseHistoryAsync();

        Console.WriteLine("Killing all nodes, and restoring the backup on empty disks.");
        await RestoreAsync();

        Console.WriteLine($"Cancelling the subscription of {pending.Id} by mistake, and putting that customer back.");
        await PutBackAsync(pending);
        return await _audit.CheckEndAsync();
    }

    private Task SubscribeAsync(Subscriber[] subscribers) => Parallel.ForEachAsync(subscribers, cancellation, async (each, _) =>
        await cluster.PostAsync($"/customers/{each.Id}", new Subscribe(each.Id, $"{each.Id}@example.com", "NL", Cast.Plan, each.Card)));

    private Task BillAsync(string run, int perSecond = 1000) =>
        cluster.PostAsync($"/invoice-runs/{run}", new StartJob<BillMonth>(new(Cast.Month), perSecond));

    private async Task BillAfterCreditAsync()
    {
        await UntilAsync(async () =>
            await cluster.GetAsync<int>("/support/customers-with-credit/NL") == cast.Credited.Length);
        await BillAsync("credited", SlowRatePerSecond);
    }

    private async Task VoidDuringChargeAsync()
    {
        await UntilAsync(() => provider.Charges.Any(charge => charge.Card == Cast.Voided.Card));
        await cluster.PostAsync($"/invoices/{Cast.Voided.Invoice}/void");
        provider.SettleSlowCharges();
    }

    /// <summary>Returns a customer whose charge is pending in the backup.</summary>
    private async Task<Subscriber> BackUpDuringRunAsync()
    {
        await SubscribeAsync(cast.BackedUp);

        // The provider's limit keeps the billing unfinished, however long the backup takes.
        provider.Book.LimitTo(FifthOfRun);
        await BillAsync("backed-up", 2 * SlowRatePerSecond);
        await UntilAsync(() => provider.Book.TurnedAway is not null);
        await cluster.BackUpAsync(cancellation);
        return cast.BackedUp.Single(each => each.Invoice == Invoice.IdIn(provider.Book.TurnedAway!.Reference));
    }

    private async Task LoseHistoryAsync()
    {
        provider.Book.LimitTo(3 * FifthOfRun);
        await Task.WhenAll(Cast.Lost.Select(id =>
            cluster.PostAsync($"/customers/{id}", new Subscribe(id, $"{id}@example.com", "NL", Cast.Plan, Cards.Good, TrialDays: 180))));
        await UntilAsync(() => provider.Book.TurnedAway is not null);
    }

    private async Task RestoreAsync()
    {
        cluster.KillAll();
        cluster.UnpackBackup();

        // The outage lasts so long that the provider forgets two thirds of the keys of the lost period.
        provider.Book.ForgetKeys(exceptNewest: FifthOfRun);
        int requests = provider.ChargeRequests;
        await cluster.StartAllAsync(Cluster.NextBuild);
        provider.Book.LimitTo(more: null);

        // The run goes on from the backup. A charge that came after the release would be compared with nothing.
        await UntilAsync(async () => (await ReadStepsAsync()).Where(step => step.Key != "TakeNumber")
            .Sum(step => step.Value) == cast.All.Length);
        await CompareAndReleaseAsync(requests, comparison => _audit.CheckRestore(comparison, FifthOfRun));
        await _audit.CheckInvoicesAsync();
    }

    private async Task PutBackAsync(Subscriber customer)
    {
        await cluster.PostAsync($"/customers/{customer.Id}/cancellation");
        provider.Book.ForgetKeys(exceptNewest: 0);
        int requests = provider.ChargeRequests;
        await _operator.PutBackAsync(customer.Id);
        await CompareAndReleaseAsync(requests, comparison => _audit.CheckPutBack(comparison, customer));
    }

    private async Task CompareAndReleaseAsync(int requestsBeforeRewind, Action<Comparison> check)
    {
        Comparison found = await _operator.CompareAsync(provider.Book.Statement);
        Console.WriteLine($"Dropped {found.Dropped.Length} waiting charge(s) whose keys the provider has forgotten. "
            + $"Releasing {found.Known.Length} whose keys it knows, and {found.New.Length} that it has not booked.");
        check(found);
        _audit.CheckNoChargeSince(requestsBeforeRewind);
        await _operator.ReleaseAsync();
    }

    private Task<Dictionary<string, int>> ReadStepsAsync() =>
        cluster.GetAsync<Dictionary<string, int>>($"/support/steps/{Cast.Month}");

    private Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        while (!await condition())
        {
            await Task.Delay(250, cancellation);
        }
    }
}
