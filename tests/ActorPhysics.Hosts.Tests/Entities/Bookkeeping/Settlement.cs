using System.Text.Json.Nodes;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>Settles what erasures and put-backs have left among the dead letters, as the manual tells an operator to.</summary>
internal sealed class Settlement(Site site, Provider provider, Clients clients, Inspector inspector)
{
    private const string Erasures = "$erasures";
    private const string Periods = "$periods";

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

        await inspector.UntilAtRestAsync(DecideHeldAsync);
        await RequeueAsync([.. (await ReadDeadLettersAsync()).Where(letter => letter.Queue != Erasures)]);
        await inspector.UntilAtRestAsync(DecideHeldAsync);
        foreach (string customer in unfinished)
        {
            await site.Entities.Get<Customer>(customer).AskAsync(new Forget(InOneCommit: true));
        }

        await site.OutboxAsync("drop", "--destination", Erasures);
        foreach ((string meter, string charge) in await inspector.ReadUnpaidReadingsAsync())
        {
            await site.Entities.Get<Meter>(meter).AskAsync(new Reconcile(charge, provider.Attempts.Any(each => each.Charge == charge)));
        }

        await inspector.UntilAtRestAsync(DecideHeldAsync);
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

    /// <summary>
    /// A booking sends its messages in a fixed order, so the ledger must recognize them. The charges of a meter's skipped periods are compared with
    /// the provider's records afterwards. Any other hold fails the run.
    /// </summary>
    private async Task DecideHeldAsync()
    {
        await site.OutboxAsync("requeue", "--force", "--reason", $"{nameof(Book)}: Held: it repeats one of several requests");
        await site.OutboxAsync("drop", "--destination", Provider.Meters, "--reason", "Held: its timer has skipped periods");
    }

    /// <summary>
    /// Leaves out the notices of the schedule, whose times change with each build, and the periods that meters have missed.
    /// A meter takes its number of readings anyway. The schedule catches up, so it must have no such record.
    /// </summary>
    private async Task<DeadLetter[]> ReadDeadLettersAsync() =>
    [
        .. from letter in JsonNode.Parse(await site.OutboxAsync("--dead", "--most", "1000", "--json"))!["effects"]!.AsArray()
           where !$"{letter["reason"]}".Contains("The times went from", StringComparison.Ordinal)
           where $"{letter["queue"]}" != Periods || !$"{letter["owner"]}".StartsWith("'meter/", StringComparison.Ordinal)
           select new DeadLetter($"{letter["id"]}", $"{letter["queue"]}", $"{letter["owner"]}", $"{letter["reason"]}"),
    ];

    private sealed record DeadLetter(string Id, string Queue, string Owner, string Reason);
}
