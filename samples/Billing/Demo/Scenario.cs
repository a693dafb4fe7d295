using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Bills three groups of customers through a deployment, its rollback and a second deployment.</summary>
internal sealed class Scenario(Cluster cluster, MockProvider provider, CancellationToken cancellation)
{
    // The first jobs are slow, so that the kills fall into them.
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
        await cluster.PostAsync($"/customers/{Cast.NewCard.Id}/card", new ReplaceCard(Cards.Good));
        await cluster.PostAsync($"/invoices/{Cast.Transfer.Invoice}/transfer");
        await SubscribeAsync(Cast.Latecomers);
        await BillAsync("latecomers");
        await _audit.CheckRollbackAsync();

        Console.WriteLine("Deploying the next build again.");
        await cluster.RollOutAsync(Cluster.NextBuild);
        return await _audit.CheckEndAsync();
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

    private Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        while (!await condition())
        {
            await Task.Delay(250, cancellation);
        }
    }
}
