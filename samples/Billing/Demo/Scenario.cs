using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Bills four groups of customers through a deployment, its rollback, a second deployment and a restore.</summary>
internal sealed class Scenario(Cluster cluster, MockProvider provider, CancellationToken cancellation)
{
    // Some jobs are slow, so that the kills and the backup fall into them.
    private const int SlowRatePerSecond = 10;

    private readonly Audit _audit = new(cluster, provider, new Checklist(cancellation));

    public async Task<bool> RunAsync()
    {
        Console.WriteLine($"Starting three nodes. Follow the invoices at {cluster.UrlOf(2)}");
        await cluster.StartAllAsync(Cluster.FirstBuild);
        await SubscribeAsync(Cast.Credited);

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
        await SubscribeAsync(Cast.Latecomers);
        await BillAsync("latecomers");
        await _audit.CheckRollbackAsync();
        await cluster.PostAsync($"/customers/{Cast.NewCard.Id}/card", new ReplaceCard(Cards.Good));
        await UntilAsync(async () => (await cluster.GetAsync<InvoiceState>($"/invoices/{Cast.NewCard.Invoice}")).Card == Cards.Good);

        Console.WriteLine("Deploying the next build again.");
        await cluster.RollOutAsync(Cluster.NextBuild);
        await _audit.CheckDeploymentAsync();

        Console.WriteLine("Taking a backup in the middle of a billing run, which then charges the other cards.");
        await BackUpDuringRunAsync();

        Console.WriteLine("Killing all nodes, and restoring the backup on empty disks.");
        cluster.KillAll();
        int repeatsBeforeRestore = provider.Repeats.Count;
        await cluster.RestoreAsync(Cluster.NextBuild);

        Console.WriteLine("Releasing the calls that the restore holds. The provider still knows their keys.");
        await cluster.ReleaseCallsAsync(cancellation);
        return await _audit.CheckEndAsync(repeatsBeforeRestore);
    }

    private Task SubscribeAsync(Subscriber[] subscribers) => Parallel.ForEachAsync(subscribers, cancellation, async (each, _) =>
        await cluster.PostAsync($"/customers/{each.Id}", new Subscribe(each.Id, $"{each.Id}@example.com", "NL", Cast.Plan, each.Card)));

    private Task BillAsync(string run, int perSecond = 1000) =>
        cluster.PostAsync($"/invoice-runs/{run}", new StartJob<BillMonth>(new(Cast.Month), perSecond));

    private async Task BillAfterCreditAsync()
    {
        await UntilAsync(async () => await cluster.GetAsync<int>("/support/customers-with-credit/NL") == Cast.Credited.Length);
        await BillAsync("credited", SlowRatePerSecond);
    }

    private async Task VoidDuringChargeAsync()
    {
        await UntilAsync(() => provider.Charges.Any(charge => charge.Card == Cast.Voided.Card));
        await cluster.PostAsync($"/invoices/{Cast.Voided.Invoice}/void");
        provider.SettleSlowCharges();
    }

    private async Task BackUpDuringRunAsync()
    {
        await SubscribeAsync(Cast.BackedUp);
        await BillAsync("backed-up", SlowRatePerSecond);

        // The hanging charge keeps the billing unfinished, however long the backup takes.
        await UntilAsync(() => provider.Charges.Any(charge => charge.Card == Cards.Hanging));
        await cluster.BackUpAsync(cancellation);
        provider.AnswerHangingCharges();
        await Task.WhenAll(Cast.Lost.Select(id =>
            cluster.PostAsync($"/customers/{id}", new Subscribe(id, $"{id}@example.com", "NL", Cast.Plan, Cards.Good, TrialDays: 180))));
        await UntilAsync(() => Cast.BackedUp.All(each => provider.Charges.Any(charge => Invoice.IdIn(charge.Reference) == each.Invoice)));
    }

    private Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        while (!await condition())
        {
            await Task.Delay(250, cancellation);
        }
    }
}
