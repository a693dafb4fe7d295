using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Causal;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.History;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli.Commands;

/// <summary>Draws the history trees of running groups, or those that the journals of stopped nodes hold.</summary>
internal static class HistoryCommand
{
    public static Command Create()
    {
        var sources = new Argument<string[]>("data-dir") { Description = "Data folders of stopped nodes. With --nodes: groups, by number or name.", Arity = ArgumentArity.ZeroOrMore };
        var group = new Option<string?>("--group", "-g") { Description = "Only this group: its number, or in a running cluster its name." };
        var space = new Option<string?>("--space", "-s") { Description = "Only this space of a running cluster. A causal space is drawn as a DAG." };
        Option<bool> json = JsonText.Option();
        var access = new ClusterAccess();
        var command = new Command(
            "history",
            "Draw committed (trunk), uncommitted (wet cement) and discarded log entries, of a running cluster or from the journals of stopped nodes. Example: actorphysics history --nodes 127.0.0.1:7101 --group 1")
        {
            sources, group, space, json,
        };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            (string[] given, string? only) = (parsed.GetValue(sources) ?? [], parsed.GetValue(group));
            if (given.Length > 0 && parsed.GetResult(access.Nodes) is not { Implicit: false })
            {
                return parsed.GetValue(space) is null ? ShowStopped(given, only, parsed.GetValue(json))
                    : DagDrawing.Read(given, parsed.GetValue(space)) is [var dag] ? Show([], [], parsed.GetValue(json), ifEmpty: "", dag)
                    : throw new ArgumentException("--space needs a running cluster: give --nodes instead of data folders");
            }

            if (given.FirstOrDefault(name => Path.GetFileName(name) != name && Directory.Exists(name)) is { } folder)
            {
                throw new ArgumentException($"give either --nodes or data folders such as '{folder}', not both");
            }

            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            string[] named = [.. given.Append(only).Append(parsed.GetValue(space)).OfType<string>()];
            if (named is [var name] && await CausalKeys.IsCausalAsync(client, name, cancellation).ConfigureAwait(false))
            {
                return Show([], [], parsed.GetValue(json), ifEmpty: "", await DagDrawing.ReadAsync(client, name, cancellation).ConfigureAwait(false));
            }

            IReadOnlyList<HistoryTree> trees = await LiveHistory.ReadAsync(client, only is null ? given : [.. given, only], parsed.GetValue(space), cancellation).ConfigureAwait(false);
            CausalSpaceStatus[] causal = named is [] && trees.Count > 0 ? [.. await CausalSpaceClient.StatusOfAllAsync(client, cancellation).ConfigureAwait(false)] : [];
            DagDrawing[] dags = await Task.WhenAll(causal.Select(each => DagDrawing.ReadAsync(client, each.Name, cancellation))).ConfigureAwait(false);
            return Show(trees, [], parsed.GetValue(json), ifEmpty: "no replica gave its history", dags);
        });
        return command;
    }

    private static int ShowStopped(string[] folders, string? group, bool asJson) => Show(
        [.. JournalHistory.Read(folders, stream => Console.Error.WriteLine($"{stream} is left out: {BftRefusals.History}"))
            .Where(tree => group is null || LiveHistory.IsNumbered(tree.Group, group))],
        [.. JournalHistory.ReadRecoveries(folders).Where(recovery => group is null || LiveHistory.IsNumbered(recovery.Group, group))],
        asJson,
        ifEmpty: group is null ? "the journals hold no history" : $"the journals hold no history of a group with the number {group}",
        group is null ? DagDrawing.Read(folders, space: null) : []);

    private static int Show(IReadOnlyList<HistoryTree> trees, GroupRecovery[] recoveries, bool asJson, string ifEmpty, params DagDrawing[] dags)
    {
        if (asJson)
        {
            JsonText.Print(new JsonObject
            {
                ["groups"] = JsonText.ArrayOf(trees, ToJson),
                ["recoveries"] = JsonText.ArrayOf(recoveries, ToJson),
                ["causalSpaces"] = JsonText.ArrayOf(dags, dag => dag.ToJson()),
            });
        }
        else
        {
            Print(trees, recoveries);
            Array.ForEach(dags, Console.WriteLine);
        }

        if (trees.Count + dags.Length == 0)
        {
            Console.Error.WriteLine(ifEmpty);
        }

        return trees.Any(tree => !tree.Contradictions.IsEmpty) || trees.Count + dags.Length == 0 ? ExitCodes.Failed : ExitCodes.Done;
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
