using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(SharedClusters))]
public sealed class HotKeyTests(SharedClusters clusters)
{
    [Theory]
    [BothHosts]
    public async Task Concurrent_debits_without_results_empty_an_account_exactly(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "bank", "--shards", "2");
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var bank = new KvSpaceClient(client, "bank");

        TransactionOutcome[] outcomes = await Task.WhenAll(Enumerable.Range(0, 24).Select(payee =>
            client.Transactions.ExecuteAsync([bank.Add("hot", -1, atLeast: -20).WithoutResult(), bank.Add($"payee-{payee}", 1)], TimeSpan.FromMinutes(1))));

        Assert.Equal((20, 4), (outcomes.Count(outcome => outcome.IsCommitted), outcomes.Count(outcome => outcome.Reason == AbortReason.Precondition)));
        Assert.All(outcomes.Where(outcome => outcome.IsCommitted), outcome =>
            Assert.Equal((0, KvOutcome.Stored), (outcome.Results[0].Length, KvResult.OutcomeOf(outcome.Results[1].Span))));
        KvSpacePage accounts = await bank.RangeAsync();
        Assert.Equal(Enumerable.Repeat(1, 20).Prepend(-20), accounts.Items.Select(item => int.Parse(item.Value.Span, CultureInfo.InvariantCulture)).Order());
    }
}
