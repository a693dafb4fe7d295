using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows transactions that are not over, as the leaders of their groups know them.</summary>
internal static class TransactionsCommand
{
    private static readonly TimeSpan InDoubt = TimeSpan.FromSeconds(2);
    public static Command Create()
    {
        var inDoubt = new Option<bool>("--in-doubt") { Description = "Show only transactions that started more than two seconds ago and are still unresolved." };
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        var access = new ClusterAccess();
        var command = new Command(
            "transactions", "Show open transactions: prepared parts that hold locks, and commits that may not have reached every part. Example: actorphysics transactions --in-doubt")
        {
            inDoubt, json,
        };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            ImmutableArray<NodeReport> reports = await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false);
            DateTimeOffset latest = parsed.GetValue(inDoubt) ? DateTimeOffset.UtcNow - InDoubt : DateTimeOffset.MaxValue;
            Found[] found = [.. OpenAt(reports).Where(transaction => transaction.Began < latest)];
            if (parsed.GetValue(json))
            {
                JsonText.Print(JsonText.ArrayOf(found, Shape));
            }
            else
            {
                Print(found);
            }

            return reports.Any(report => report.Status is not null) ? ExitCodes.Done : ExitCodes.Unavailable;
        });
        return command;
    }

    private static IEnumerable<Found> OpenAt(ImmutableArray<NodeReport> reports) =>
        from report in reports
        where report.Status is not null
        from @group in report.Status!.Groups
        where @group.Replicas.Any(replica => replica is { IsLocal: true, Role: ReplicaRole.Leader })
        from transaction in @group.Transactions
        orderby transaction.Id
        select new Found(
            transaction.Id.Transaction.ToString(),
            transaction.Id.Part.Value,
            @group.Group.Value,
            transaction.State == PartState.Prepared ? "prepared" : "committed",
            DateTimeOffset.FromUnixTimeMilliseconds((long)transaction.Id.Transaction.Start.UnixMilliseconds),
            [.. transaction.Parts.Select(part => part.ToString())]);

    private static JsonObject Shape(Found found) => new()
    {
        ["transaction"] = found.Transaction,
        ["part"] = found.Part,
        ["group"] = found.Group,
        ["state"] = found.State,
        ["began"] = found.Began,
        ["parts"] = JsonText.ArrayOf(found.Parts, part => part),
    };

    private static void Print(Found[] found)
    {
        foreach (Found transaction in found)
        {
            Console.WriteLine($"{transaction.Transaction} part {transaction.Part} of {transaction.Parts.Length} in group {transaction.Group}: {transaction.State}, began {transaction.Began:u}");
            Console.WriteLine($"  home {transaction.Parts.FirstOrDefault()}");
        }

        Console.WriteLine(found.Length == 0 ? "none" : $"{found.Length} parts");
    }

    private sealed record Found(string Transaction, uint Part, ulong Group, string State, DateTimeOffset Began, string[] Parts);
}
