using System.Text.Json.Nodes;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Wire.Requests;
using Spectre.Console;

namespace ActorPhysics.Cli;

/// <summary>What <c>members</c> prints.</summary>
internal static class MembersText
{
    public static void Print(MembershipView view, bool json)
    {
        if (json)
        {
            JsonText.Print(ShapeOf(view));
            return;
        }

        string stage = $"{view.Configuration.Epoch}, {view.Stage.ToString().ToLowerInvariant()}{(view.IsCommitted ? "" : ", not committed yet")}";
        var table = new Table { Title = new TableTitle(Markup.Escape($"group {view.Configuration.Group.Value}: {stage}, leader {NameOf(view, view.Leader)}")) };
        foreach (string column in (string[])["replica", "node", "member", "state", "E", "lag", "remarks"])
        {
            table.AddColumn(column);
        }

        foreach (MemberView member in view.Members)
        {
            string becomes = view.Stage == MembershipStage.Settled || member.Becomes == member.Member.Role ? ""
                : member.Becomes is { } role ? $", becomes {Lower(role)}" : ", leaves";
            table.AddRow(
                member.Member.Replica.ToString(), Markup.Escape(NameOf(view, member.Member.Node)), Lower(member.Member.Role) + becomes, member.Role.ToString(),
                member.Appended.ToString(), member.LagEntries?.ToString() ?? "", Markup.Escape(member.Trouble));
        }

        foreach (ReplicaStatus retired in view.Retired)
        {
            table.AddRow(retired.Replica.ToString(), Markup.Escape(NameOf(view, retired.Node)), "none", retired.Role.ToString(), "", "", Markup.Escape(retired.StoppedBecause));
        }

        Tables.Print(table);
    }

    public static void PrintPlan(MembershipView view, MembershipPlan? plan, string? refusal, bool json)
    {
        if (json)
        {
            JsonText.Print(new JsonObject
            {
                ["dryRun"] = true,
                ["refused"] = refusal,
                ["unchanged"] = plan?.IsReached ?? false,
                ["present"] = Shape(view.Configuration.Members, view.Configuration),
                ["resulting"] = plan is null ? null : Shape(plan.Target.Members, null),
            });
            return;
        }

        Console.WriteLine($"now:        {view.Configuration.Epoch} {Line(view, view.Configuration.Members)}");
        if (plan is not null)
        {
            Console.WriteLine($"at the end: {Line(view, plan.Target.Members)}{(plan.IsReached ? " (nothing to do)" : "")}");
        }

        Console.WriteLine(refusal is null ? "nothing was changed" : $"it would be refused: {refusal}");
    }

    public static void Print(MembershipResult result, bool json)
    {
        if (json)
        {
            JsonText.Print(new JsonObject
            {
                ["outcome"] = result.Outcome.ToString(),
                ["detail"] = result.Detail,
                ["configuration"] = result.Configuration is { } configuration ? Shape(configuration.Members, configuration) : null,
            });
            return;
        }

        Console.WriteLine($"{Lower(result.Outcome)}: {result.Detail}");
    }

    public static void PrintDiscarded(NodeId node, ReplicaId[] replicas, bool isDry, bool json)
    {
        if (json)
        {
            JsonText.Print(new JsonObject { ["dryRun"] = isDry, ["node"] = node.Value, ["discarded"] = JsonText.ArrayOf(replicas, replica => replica.Value) });
        }
        else if (replicas.Length == 0)
        {
            Console.Error.WriteLine($"{node} has no data of a retired replica");
        }
        else
        {
            Console.WriteLine($"{(isDry ? "would discard" : "discarded")} {string.Join(", ", replicas)} on {node}");
        }
    }

    private static JsonObject ShapeOf(MembershipView view) => new()
    {
        ["group"] = view.Configuration.Group.Value,
        ["configEpoch"] = view.Configuration.Epoch.Value,
        ["stage"] = view.Stage.ToString(),
        ["isCommitted"] = view.IsCommitted,
        ["leader"] = view.Leader == default ? (ulong?)null : view.Leader.Value,
        ["nextReplica"] = view.NextReplica.Value,
        ["members"] = JsonText.ArrayOf(view.Members, member => new JsonObject
        {
            ["replica"] = member.Member.Replica.Value,
            ["node"] = member.Member.Node.Value,
            ["role"] = member.Member.Role.ToString(),
            ["becomes"] = member.Becomes?.ToString(),
            ["state"] = member.Role.ToString(),
            ["e"] = member.Appended.Value,
            ["lagEntries"] = member.LagEntries,
            ["trouble"] = member.Trouble.Length == 0 ? null : member.Trouble,
        }),
        ["retired"] = JsonText.ArrayOf(
            view.Retired, replica => new JsonObject { ["replica"] = replica.Replica.Value, ["node"] = replica.Node.Value, ["reason"] = replica.StoppedBecause }),
    };

    private static JsonObject Shape(IEnumerable<Member> members, GroupConfiguration? configuration) => new()
    {
        ["configEpoch"] = configuration?.Epoch.Value,
        ["stage"] = configuration?.Stage.ToString(),
        ["members"] = JsonText.ArrayOf(
            members.OrderBy(member => member.Replica),
            member => new JsonObject { ["replica"] = member.Replica.Value, ["node"] = member.Node.Value, ["role"] = member.Role.ToString() }),
    };

    private static string Line(MembershipView view, IEnumerable<Member> members) => string.Join(", ", members
        .OrderBy(member => member.Replica)
        .Select(member => $"{member.Replica} on {NameOf(view, member.Node)}{(member.Role == MemberRole.Voter ? "" : $" ({Lower(member.Role)})")}"));

    private static string NameOf(MembershipView view, NodeId node) =>
        node == default ? "none" : view.Nodes.FirstOrDefault(candidate => candidate.Node == node).Name ?? node.ToString();

    private static string Lower<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
