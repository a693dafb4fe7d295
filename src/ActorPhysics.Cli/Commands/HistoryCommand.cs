using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Core.History;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Membership;

namespace ActorPhysics.Cli.Commands;

/// <summary>Draws the history tree that the journals of stopped nodes hold.</summary>
internal static class HistoryCommand
{
    public static Command Create()
    {
        var folders = new Argument<string[]>("data-dir") { Description = "Data folders of stopped nodes.", Arity = ArgumentArity.OneOrMore };
        Option<bool> json = JsonText.Option();
        var command = new Command("history", "Draw committed (trunk), uncommitted (wet cement) and discarded log entries from the journals of stopped nodes. Example: actorphysics history data/n1 data/n2 data/n3")
        {
            folders, json,
        };
        command.SetAction(parsed =>
        {
            IReadOnlyList<HistoryTree> trees = JournalHistory.Read(parsed.GetValue(folders)!);
            GroupRecovery[] recoveries = [.. JournalHistory.ReadRecoveries(parsed.GetValue(folders)!)];
            if (parsed.GetValue(json))
            {
                JsonText.Print(new JsonObject { ["groups"] = JsonText.ArrayOf(trees, ToJson), ["recoveries"] = JsonText.ArrayOf(recoveries, ToJson) });
            }
            else
            {
                Print(trees, recoveries);
            }

            if (trees.Count == 0)
            {
                Console.Error.WriteLine("the journals hold no history");
            }

            return trees.Any(tree => !tree.Contradictions.IsEmpty) || trees.Count == 0 ? ExitCodes.Failed : ExitCodes.Done;
        });
        return command;
    }

    private static void Print(IReadOnlyList<HistoryTree> trees, GroupRecovery[] recoveries)
    {
        foreach (HistoryTree tree in trees)
        {
            Console.WriteLine($"group {tree.Group}");
            Console.WriteLine(HistoryTreeDrawing.Draw(tree));
            foreach (HistoryContradiction contradiction in tree.Contradictions)
            {
                Console.Error.WriteLine($"contradiction ({contradiction.Invariant}) at {contradiction.Replica}: {contradiction.Detail}");
            }
        }

        foreach (GroupRecovery recovery in recoveries)
        {
            Console.WriteLine($"{recovery}; an operator accepted the loss at {AcceptedAt(recovery):u}");
        }
    }

    private static JsonObject ToJson(HistoryTree tree) => new()
    {
        ["group"] = tree.Group.Value,
        ["branches"] = tree.Branches.Length,
        ["drawing"] = HistoryTreeDrawing.Draw(tree),
        ["contradictions"] = JsonText.ArrayOf(
            tree.Contradictions, found => new JsonObject { ["invariant"] = found.Invariant, ["replica"] = found.Replica.Value, ["detail"] = found.Detail }),
    };

    private static JsonObject ToJson(GroupRecovery recovery) =>
        new() { ["group"] = recovery.Group.Value, ["acceptedAt"] = AcceptedAt(recovery), ["detail"] = recovery.ToString() };

    private static DateTimeOffset AcceptedAt(GroupRecovery recovery) => DateTimeOffset.FromUnixTimeMilliseconds((long)recovery.AcceptedAt.UnixMilliseconds);
}
