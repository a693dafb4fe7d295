using System.Text.Json.Nodes;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>Settles what erasures have left among the dead letters, as docs/entities-erasure.md tells an operator to.</summary>
internal sealed class Settlement(Site site, Clients clients, Inspector inspector)
{
    private const string Erasures = "$erasures";

    /// <summary>Returns false if there was nothing to settle. The service is at rest before and after.</summary>
    public async Task<bool> RunAsync()
    {
        DeadLetter[] letters = await ReadDeadLettersAsync();
        if (letters is [])
        {
            return false;
        }

        string[] unfinished = [.. clients.Erased.Where(id => letters.Any(letter => letter.Queue == Erasures && letter.Owner == $"'customer/{id}'"))];
        foreach (string customer in unfinished)
        {
            await site.BringBackErasedAsync("customer", customer);
        }

        foreach (DeadLetter letter in letters)
        {
            await site.Cluster.SucceedsAsync("outbox", letter.Queue == Erasures ? "drop" : "requeue", letter.Id);
        }

        await inspector.UntilAtRestAsync();
        foreach (string customer in unfinished)
        {
            await site.Entities.Get<Customer>(customer).AskAsync(new Forget(InOneCommit: true));
        }

        await inspector.UntilAtRestAsync();
        Assert.Empty(await ReadDeadLettersAsync());
        return true;
    }

    /// <summary>Leaves out the notices of the schedule, whose times change with each build.</summary>
    private async Task<DeadLetter[]> ReadDeadLettersAsync() =>
    [
        .. from letter in JsonNode.Parse(await site.OutboxAsync("--dead", "--json"))!["effects"]!.AsArray()
           where !$"{letter["reason"]}".Contains("The times went from", StringComparison.Ordinal)
           select new DeadLetter($"{letter["id"]}", $"{letter["queue"]}", $"{letter["owner"]}", $"{letter["reason"]}"),
    ];

    private sealed record DeadLetter(string Id, string Queue, string Owner, string Reason);
}
