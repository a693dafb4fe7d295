using System.Text.Json.Nodes;
using ActorPhysics.Client.Causal;
using Spectre.Console;

namespace ActorPhysics.Cli.Causal;

/// <summary>Prints the members of a causal space, and who holds stability back.</summary>
internal static class CausalStatusText
{
    public static JsonObject Shape(CausalSpaceStatus space) => new()
    {
        ["name"] = space.Name,
        ["mode"] = "Causal",
        ["version"] = space.Version,
        ["stability"] = space.ToString(),
        ["replicas"] = JsonText.ArrayOf(space.Replicas, replica => new JsonObject
        {
            ["node"] = replica.Node.Value,
            ["problem"] = replica.Problem.Length == 0 ? null : replica.Problem,
            ["identity"] = replica.Origin == 0 ? null : DagDrawing.NameOf(replica.Origin),
            ["events"] = replica.Events,
            ["stableEvents"] = replica.StableEvents,
            ["retainedEvents"] = replica.RetainedEvents,
            ["keys"] = replica.Keys,
            ["sentBytes"] = replica.SentBytes,
            ["waitsFor"] = JsonText.ArrayOf(replica.WaitsFor, lag => new JsonObject { ["node"] = lag.Node.Value, ["events"] = lag.Events, ["reachable"] = lag.IsReachable }),
        }),
    };

    public static void Print(CausalSpaceStatus space)
    {
        Table table = new Table().AddColumns("node", "identity", "events", "stable", "retained", "keys", "state");
        foreach (CausalReplicaStatus replica in space.Replicas)
        {
            string[] figures = [DagDrawing.NameOf(replica.Origin), $"{replica.Events}", $"{replica.StableEvents}", $"{replica.RetainedEvents}", $"{replica.Keys}"];
            string[] row = [replica.Node.ToString(), .. figures.Select(figure => replica.Origin == 0 ? "" : figure), Markup.Escape(replica.Problem)];
            table.AddRow(row);
        }

        Console.WriteLine(space);
        Tables.Print(table);
    }
}
