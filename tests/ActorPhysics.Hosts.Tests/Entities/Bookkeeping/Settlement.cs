using System.Text.Json.Nodes;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>Settles what erasures and put-backs have left among the dead letters, as the manual tells an operator to.</summary>
internal sealed class Settlement(Site site, Clients clients, Inspector inspector)
{
    private const string Erasures = "$erasures";

    /// <summary>The service is at rest afterwards.</summary>
    public async Task RunAsync()
    {
        DeadLetter[] notes = Array.FindAll(await ReadDeadLettersAsync(), letter => letter.Queue == Erasures);
        string[] unfinished = [.. clients.Erased.Where(id => notes.Any(note => note.Owner == $"'customer/{id}'"))];
        foreach (string customer in unfinished)
        {
            if (!await site.BringBackErasedAsync("customer", customer))
            {
                await site.OutboxAsync("drop", "--destination", Erasures, "--reason", $"customer/{customer} was");
            }
        }

        await site.ReleaseAsync();
        await inspector.UntilAtRestAsync();
        await RequeueAsync([.. (await ReadDeadLettersAsync()).Where(letter => letter.Queue != Erasures)]);
        await inspector.UntilAtRestAsync();
        foreach (string customer in unfinished)
        {
            await site.Entities.Get<Customer>(customer).AskAsync(new Forget(InOneCommit: true));
        }

        await site.OutboxAsync("drop", "--destination", Erasures);
        await inspector.UntilAtRestAsync();
        Assert.Empty(await ReadDeadLettersAsync());
    }

    /// <summary>Letters keep their order only if they are requeued together.</summary>
    private async Task RequeueAsync(DeadLetter[] letters)
    {
        string[] ids = [.. letters.Select(letter => letter.Id)];
        if (ids is [] || (await site.Cluster.RunAsync(["outbox", "requeue", .. ids])).ExitCode == 0)
        {
            return;
        }

        foreach (DeadLetter letter in (await ReadDeadLettersAsync()).IntersectBy(ids, letter => letter.Id))
        {
            // What a customer is sent may come in any order. No other letter may have been overtaken.
            Assert.Matches("^customer/.*overtaken", letter.Reason);
            await site.Cluster.SucceedsAsync("outbox", "requeue", letter.Id, "--force");
        }
    }

    /// <summary>Leaves out the notices of the schedule, whose times change with each build.</summary>
    private async Task<DeadLetter[]> ReadDeadLettersAsync() =>
    [
        .. from letter in JsonNode.Parse(await site.OutboxAsync("--dead", "--most", "1000", "--json"))!["effects"]!.AsArray()
           where !$"{letter["reason"]}".Contains("The times went from", StringComparison.Ordinal)
           select new DeadLetter($"{letter["id"]}", $"{letter["queue"]}", $"{letter["owner"]}", $"{letter["reason"]}"),
    ];

    private sealed record DeadLetter(string Id, string Queue, string Owner, string Reason);
}
