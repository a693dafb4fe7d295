using System.Diagnostics;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>What a comparison has found. Each list has the idempotency keys of waiting charges.</summary>
/// <param name="Dropped">The provider has booked them, and would book them again.</param>
/// <param name="Known">The provider has booked them, and still knows their keys.</param>
/// <param name="New">The provider has not booked them.</param>
internal sealed record Comparison(string[] Dropped, string[] Known, string[] New);

/// <summary>Follows docs/operations/rewinds.md. It knows the waiting list and the provider's statement.</summary>
internal sealed class Operator(Cluster cluster, CancellationToken cancellation)
{
    /// <summary>Gives a customer and its invoices all that they had in the backup.</summary>
    public async Task PutBackAsync(string customer)
    {
        string[] backup = ["--backup", cluster.BackupPath];
        string[] exports = await Task.WhenAll(
            RunAsync(["entities", "get", "customer", customer, "--json", .. backup]),
            RunAsync(["entities", "export", "invoice", "--prefix", $"{customer}.", .. backup]));
        string file = Path.ChangeExtension(cluster.BackupPath, "jsonl");
        await File.WriteAllTextAsync(file, string.Concat(exports), cancellation);

        string[] nodes = ["--nodes", cluster.ClientAddresses, "--timeout", "60s"];
        string[] import = ["entities", "import", file, "--force", "--delete-newer", $"invoice/{customer}."];
        Console.Write(await RunAsync([.. import, .. nodes]));
    }

    /// <summary>Drops each waiting charge that the provider would book a second time.</summary>
    public async Task<Comparison> CompareAsync(Booking[] statement)
    {
        await using ActorPhysicsClient client = await cluster.ConnectAsync(cancellation);
        var rewinds = new RewindClient(client);
        WaitingList waiting = await rewinds.ReadAsync(cancellation);
        foreach (LostPeriod lost in waiting.Lost)
        {
            Console.WriteLine($"The history from {lost.From:u} to {lost.To:u} is lost.");
        }

        ILookup<string, Booking> booked = statement.ToLookup(booking => booking.Key);
        WaitingCall[] forgotten = [.. waiting.Calls.Where(call => booked[call.Key].Any(each => !each.IsKeyKnown))];

        // The invoice of a dropped charge gets a failure in doubt, and then asks the provider for the result.
        await rewinds.DropAsync(forgotten, cancellation);
        string[] rest = [.. waiting.Calls.Except(forgotten).Select(call => call.Key)];
        return new Comparison(
            Dropped: [.. forgotten.Select(call => call.Key)],
            Known: [.. rest.Where(booked.Contains)],
            New: [.. rest.Where(key => !booked.Contains(key))]);
    }

    /// <summary>Does what <c>actorphysics waiting release --all</c> does.</summary>
    public async Task ReleaseAsync()
    {
        await using ActorPhysicsClient client = await cluster.ConnectAsync(cancellation);
        await new RewindClient(client).ReleaseAllAsync(cancellation: cancellation);
    }

    /// <summary>Runs the command line, whose path Billing.csproj has stored, and returns its output.</summary>
    private async Task<string> RunAsync(string[] arguments)
    {
        string program = (string)AppContext.GetData("Billing.CommandLine")!;
        ProcessTextOutput result =
            await Process.RunAndCaptureTextAsync("dotnet", [program, .. arguments], cancellation);
        return result.ExitStatus.ExitCode == 0
            ? result.StandardOutput
            : throw new InvalidOperationException(
                $"actorphysics {string.Join(' ', arguments)} failed. {result.StandardOutput}{result.StandardError}");
    }
}
