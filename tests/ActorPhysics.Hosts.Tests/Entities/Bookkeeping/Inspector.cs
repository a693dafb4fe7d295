using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>Reads the service's side of the evidence, by the client and the command line.</summary>
internal sealed class Inspector(Site site)
{
    /// <summary>Waits until no entity has work left, and no message or call is on its way.</summary>
    public async Task UntilAtRestAsync()
    {
        Row[] rows = [];
        string outbox = "";
        await Eventually.HoldsAsync(IsAtRestAsync, () => $"{string.Join('\n', rows.Where(row => row.IsBusy))}\n{outbox}");

        // The shards answer one by one, so a message could pass from one to another unseen. Its handler would change a state, though.
        async Task<bool> IsAtRestAsync()
        {
            rows = await ReadRowsAsync();
            if (rows.Any(row => row.IsBusy))
            {
                return false;
            }

            outbox = await site.OutboxAsync("--json");
            return (long)JsonNode.Parse(outbox)!["pending"]! == 0 && Enumerable.SequenceEqual(rows, await ReadRowsAsync());
        }
    }

    public async Task<string[]> ReadUnsettledSubscriptionsAsync() =>
    [
        .. from each in await ListAsync<SubscriptionState>("subscription")
           where each.Value is not { Unpaid.Count: 0, StrayAnswers: 0 }
           select $"subscription/{each.Key} lacks {each.Value.Unpaid.Count} answers, and has had {each.Value.StrayAnswers} too many",
    ];

    public async Task<string[]> ReadBookedChargesAsync() =>
    [
        .. (await ListAsync<LedgerState>("ledger")).SelectMany(each => each.Value.Charges),
        .. (await ListAsync<MeterState>("meter")).SelectMany(each => each.Value.Paid),
    ];

    public async Task<Coin[]> ReadCoinsAsync() =>
        [.. (await ListAsync<CustomerState>("customer")).SelectMany(each => each.Value.Coins.Select(coin => new Coin(coin, each.Key)))];

    /// <summary>Reads all states, and the events of these customers.</summary>
    public async Task<List<(string Place, string Text)>> ReadTextsAsync(IEnumerable<string> customers)
    {
        List<(string, string)> texts = [.. (await ReadRowsAsync()).Select(row => (row.Entity, row.Json))];
        foreach (string customer in customers)
        {
            await foreach (EntityEvent<SignedUp> each in site.Entities.Events<SignedUp>("customer").HistoryAsync(customer))
            {
                texts.Add(($"an event of customer/{customer}", $"{each.Value}"));
            }
        }

        return texts;
    }

    /// <summary>Returns the health and the dead letters, as an operator reads them.</summary>
    public async Task<string> ReadReportsAsync() => (await site.Cluster.RunAsync("health")).Output + await site.OutboxAsync("--dead");

    private async Task<Row[]> ReadRowsAsync() =>
    [
        .. await ReadRowsAsync<OfficeState>("office", office => office.PlannedRuns.Count > 0),
        .. await ReadRowsAsync<JobState>("run", run => run.Status == JobStatus.Running),
        .. await ReadRowsAsync<SubscriptionState>("subscription", subscription => subscription.RenewalsLeft > 0),
        .. await ReadRowsAsync<MeterState>("meter", meter => meter.ReadingsLeft > 0),
        .. await ReadRowsAsync<LeaseState>("lease", lease => lease.Demanded < lease.Rents),
        .. await ReadRowsAsync<TenantState>("tenant", _ => false),
        .. await ReadRowsAsync<ApproverState>("approver", approver => approver.IsWaiting),
        .. await ReadRowsAsync<InvoiceState>("invoice", invoice => !invoice.HasEnded),
        .. await ReadRowsAsync<BookingState>("booking", booking => !booking.HasEnded),
        .. await ReadRowsAsync<PartState>("part", part => !part.HasEnded),
        .. await ReadRowsAsync<CustomerState>("customer", _ => false),
        .. await ReadRowsAsync<LetterState>("letter", _ => false),
        .. await ReadRowsAsync<LedgerState>("ledger", _ => false),
    ];

    private async Task<IEnumerable<Row>> ReadRowsAsync<TState>(string type, Func<TState, bool> isBusy)
        where TState : class =>
        (await ListAsync<TState>(type)).Select(each => new Row($"{type}/{each.Key}", JsonSerializer.Serialize(each.Value), isBusy(each.Value)));

    private async Task<List<KeyValuePair<string, TState>>> ListAsync<TState>(string type)
        where TState : class
    {
        List<KeyValuePair<string, TState>> states = [];
        EntityPage<TState>? page = null;
        do
        {
            page = await site.Entities.States<TState>(type).ListAsync(page: page?.Next);
            states.AddRange(page.Items);
        }
        while (page.Next is not null);
        return states;
    }

    private sealed record Row(string Entity, string Json, bool IsBusy);
}
