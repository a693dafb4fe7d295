using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using Spectre.Console;
using NodeReport = ActorPhysics.Client.NodeReport;

namespace ActorPhysics.Cli;

/// <summary>What the commands about nodes and spaces print.</summary>
internal static class ControlText
{
    public static void Print(ControlResult result, bool json)
    {
        if (json)
        {
            JsonText.Print(new JsonObject { ["outcome"] = result.Outcome.ToString(), ["detail"] = result.Detail });
            return;
        }

        Console.WriteLine($"{result.Outcome.ToString().ToLowerInvariant()}: {result.Detail}");
    }

    public static void PrintPlan(string plan, bool json)
    {
        if (json)
        {
            JsonText.Print(new JsonObject { ["dryRun"] = true, ["plan"] = plan });
            return;
        }

        Console.WriteLine(plan);
        Console.WriteLine("nothing was changed");
    }

    public static void Print(ImmutableArray<NodeAnswer> nodes, ImmutableArray<NodeReport> reports, bool json)
    {
        var leading = reports.Where(report => report.Status is not null).DistinctBy(report => report.Status!.Node)
            .ToDictionary(report => report.Status!.Node, report => report.Status!.Groups.Count(group => group.LeaderNode == report.Status.Node));
        if (json)
        {
            JsonText.Print(JsonText.ArrayOf(nodes, answer => new JsonObject
            {
                ["node"] = answer.Node.Node.Value,
                ["name"] = answer.Node.Name,
                ["address"] = answer.Node.Address,
                ["zone"] = answer.Node.Zone.Value,
                ["weight"] = answer.Node.Weight,
                ["condition"] = ConditionOf(answer.Node),
                ["replicas"] = answer.Replicas,
                ["leaders"] = leading.TryGetValue(answer.Node.Node, out int leads) ? leads : (int?)null,
                ["absentSince"] = answer.Node.AbsentSince is { } since ? TimeOf(since.UnixMilliseconds) : null,
            }));
            return;
        }

        Table table = TableOf("node", "name", "address", "zone", "weight", "condition", "replicas", "leads", "last heard");
        foreach (NodeAnswer answer in nodes)
        {
            string heard = answer.Node.AbsentSince is { } since ? TimeOf(since.UnixMilliseconds) : "now";
            AddRow(
                table, answer.Node.Node.ToString(), answer.Node.Name, answer.Node.Address, answer.Node.Zone.Value, $"{answer.Node.Weight}", ConditionOf(answer.Node),
                $"{answer.Replicas}", leading.TryGetValue(answer.Node.Node, out int leads) ? $"{leads}" : "", heard);
        }

        Tables.Print(table);
    }

    public static void Print(ImmutableArray<SpaceSummary> spaces, bool json)
    {
        if (json)
        {
            JsonText.Print(JsonText.ArrayOf(spaces, Shape));
            return;
        }

        Table table = TableOf("space", "machine", "keys", "replicas", "shards", "map", "stage");
        foreach (SpaceSummary space in spaces)
        {
            AddRow(
                table, space.Settings.Name, space.Settings.Specification + (space.Settings.Storage == StateStorage.Disk ? " on disk" : ""), space.Settings.Mode == SpaceMode.Causal ? "causal" : Lower(space.Settings.Sharding),
                space.Settings.Witnesses > 0 ? $"{space.Settings.Replicas} and {space.Settings.Witnesses} witnesses"
                    : space.Settings.Quorums is AssignedShape assigned ? $"{space.Settings.Replicas}, {assigned}" : $"{space.Settings.Replicas}",
                $"{space.Shards}", space.Version.ToString(), Lower(space.Stage));
        }

        Tables.Print(table);
    }

    public static void Print(SpaceView view, ImmutableArray<NodeAnswer> nodes, ImmutableArray<NodeReport> reports, bool json)
    {
        var names = nodes.ToDictionary(answer => answer.Node.Node, answer => answer.Node.Name);
        var groups = view.Groups.ToDictionary(group => group.Group);
        ILookup<GroupId, Leading> leaders = LeadersOf(reports);
        ShardLine[] lines = [.. view.Map.Shards.Select(shard => LineOf(shard, view, groups, leaders, names))];
        if (json)
        {
            JsonText.Print(new JsonObject
            {
                ["space"] = Shape(view.Summary),
                ["shards"] = JsonText.ArrayOf(lines, Shape),
                ["handoffs"] = JsonText.ArrayOf(view.Handoffs, handoff => new JsonObject
                {
                    ["id"] = handoff.Id.Value,
                    ["kind"] = handoff.IsMerge ? "merge" : "split",
                    ["stage"] = handoff.Stage.ToString(),
                    ["range"] = handoff.Range.ToString(),
                    ["from"] = handoff.Giver.Value,
                    ["to"] = handoff.Taker.Value,
                    ["version"] = handoff.Version.Value,
                }),
                ["otherGroups"] = JsonText.ArrayOf(
                    view.Groups.Where(group => view.Map.Shards.All(shard => shard.Group != group.Group)),
                    group => new JsonObject { ["group"] = group.Group.Value, ["stage"] = group.Stage.ToString() }),
            });
            return;
        }

        Table table = TableOf("shard", "keys", "group", "leader", "members", "size", "entries", "in progress");
        table.Title = new TableTitle(Markup.Escape($"{view.Summary.Settings.Name}, {view.Map.Version}, {Lower(view.Summary.Stage)}"));
        foreach (ShardLine line in lines)
        {
            AddRow(table, $"{line.Shard}", line.Range, $"{line.Group}", line.Leader ?? "none", string.Join(", ", line.Members), SizeOf(line.SizeBytes), $"{line.Entries}", line.UnderWay ?? "");
        }

        Tables.Print(table);
        foreach (ShardLine line in lines)
        {
            if (line.Status is { Assignment: { } assignment, Configuration: { } configuration })
            {
                Console.WriteLine($"shard {line.Shard} is assigned: {AssignmentText.Of(assignment, configuration)}");
            }
        }
    }

    /// <param name="SizeBytes">What the leader keeps: its newest snapshot and the entries since.</param>
    /// <param name="Entries">How many the trunk has.</param>
    private sealed record ShardLine(ulong Shard, string Range, ulong Group, string? Leader, string[] Members, ulong? SizeBytes, ulong? Entries, string? UnderWay, GroupStatus? Status);

    /// <summary>A group as the node sees it that takes itself for the leader's.</summary>
    private readonly record struct Leading(LeaderEpoch Epoch, NodeId Node, GroupStatus Status);

    private static ShardLine LineOf(
        Shard shard, SpaceView view, Dictionary<GroupId, GroupRecord> groups, ILookup<GroupId, Leading> leaders, Dictionary<NodeId, string> names)
    {
        GroupRecord? record = groups.GetValueOrDefault(shard.Group);
        Leading? leading = leaders[shard.Group].Select(leader => (Leading?)leader).MaxBy(leader => leader!.Value.Epoch);
        Handoff? handoff = view.Handoffs.FirstOrDefault(candidate => candidate.Giver == shard.Group || candidate.Taker == shard.Group);
        string? underWay = handoff is not null ? $"{handoff.Id} {(handoff.IsMerge ? "merge" : "split")} {Lower(handoff.Stage)}"
            : record?.Move is { } move ? $"{move.Id} {move.Move.GetType().Name}"
            : record is { Stage: not GroupStage.Serving } ? Lower(record.Stage)
            : null;
        return new ShardLine(
            shard.Id.Value,
            shard.Range.ToString(),
            shard.Group.Value,
            leading is { } leader ? NameOf(leader.Node) : null,
            [.. record?.Configuration.Members.Select(member => NameOf(member.Node)) ?? []],
            leading?.Status.SizeBytes,
            leading?.Status.Replicas.FirstOrDefault(replica => replica.IsLocal)?.Committed.Value,
            underWay,
            leading?.Status);

        string NameOf(NodeId node) => names.GetValueOrDefault(node, node.ToString());
    }

    private static ILookup<GroupId, Leading> LeadersOf(ImmutableArray<NodeReport> reports) => reports
        .Where(report => report.Status is not null)
        .SelectMany(report => report.Status!.Groups.Where(group => group.LeaderNode == report.Status.Node).Select(group => new Leading(group.LeaderEpoch, report.Status.Node, group)))
        .ToLookup(leader => leader.Status.Group);

    private static JsonObject Shape(SpaceSummary space) => new()
    {
        ["name"] = space.Settings.Name,
        ["mode"] = space.Settings.Mode.ToString(),
        ["machine"] = space.Settings.Specification,
        ["storage"] = Lower(space.Settings.Storage),
        ["sharding"] = space.Settings.Sharding.ToString(),
        ["replicas"] = space.Settings.Replicas,
        ["witnesses"] = space.Settings.Witnesses,
        ["quorums"] = space.Settings.Quorums.ToString(),
        ["authority"] = space.Settings.Mode == SpaceMode.Causal ? null : space.Settings.Quorums is AssignedShape ? "assigned" : "elected",
        ["minInSync"] = (space.Settings.Quorums as AssignedShape)?.MinInSync,
        ["stage"] = space.Stage.ToString(),
        ["version"] = space.Version.Value,
        ["shards"] = space.Shards,
    };

    private static JsonObject Shape(ShardLine line) => new()
    {
        ["shard"] = line.Shard,
        ["range"] = line.Range,
        ["group"] = line.Group,
        ["leader"] = line.Leader,
        ["members"] = JsonText.ArrayOf(line.Members, member => member),
        ["sizeBytes"] = line.SizeBytes,
        ["entries"] = line.Entries,
        ["underWay"] = line.UnderWay,
    };

    private static string SizeOf(ulong? bytes) => bytes switch
    {
        null => "",
        < 1 << 20 => $"{bytes / 1024.0:N1} KiB",
        _ => $"{bytes / (1024.0 * 1024):N1} MiB",
    };

    private static string ConditionOf(NodeRecord node) =>
        node.AbsentSince is not null ? node.Draining ? "absent, draining" : "absent" : node.Draining ? "draining" : "serving";

    private static string TimeOf(ulong unixMilliseconds) =>
        DateTimeOffset.FromUnixTimeMilliseconds((long)Math.Min(unixMilliseconds, (ulong)DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())).ToString("u", CultureInfo.InvariantCulture);

    private static Table TableOf(params string[] columns)
    {
        var table = new Table();
        foreach (string column in columns)
        {
            table.AddColumn(column);
        }

        return table;
    }

    private static void AddRow(Table table, params string[] cells) => table.AddRow([.. cells.Select(Markup.Escape)]);

    private static string Lower<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
