using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Causal;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Wire.Requests;
using Spectre.Console;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows every replica's role and frontiers, as each node reports its own.</summary>
internal static class StatusCommand
{
    public static Command Create()
    {
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        var hash = new Option<bool>("--state-hash") { Description = "Hash each replica's state. The time grows with the state's size." };
        var access = new ClusterAccess();
        var command = new Command("status", "Show each replica's role, epoch and log indexes: E appended, D durable, A applied, C committed, T trimmed, S stable for reads. Example: actorphysics status --json") { json, hash };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            Task<ImmutableArray<CausalSpaceStatus>> survey = CausalSpaceClient.StatusOfAllAsync(client, cancellation);
            ImmutableArray<NodeReport> reports = await client.StatusAsync(parsed.GetValue(hash), cancellation).ConfigureAwait(false);
            CausalSpaceStatus[] causal = reports.Any(report => report.Status is not null) ? [.. await survey.ConfigureAwait(false)] : [];
            if (parsed.GetValue(json))
            {
                JsonText.Print(Shape(reports, causal));
            }
            else
            {
                Print(reports);
                Array.ForEach(causal, CausalStatusText.Print);
            }

            return reports.Any(report => report.Status is not null) ? ExitCodes.Done : ExitCodes.Unavailable;
        });
        return command;
    }

    private static JsonObject Shape(ImmutableArray<NodeReport> reports, CausalSpaceStatus[] causal) => new()
    {
        ["nodes"] = JsonText.ArrayOf(reports, report => new JsonObject
        {
            ["address"] = report.Address.ToString(),
            ["node"] = report.Status?.Node.Value,
            ["software"] = report.Status?.Software,
            ["application"] = report.Status is { Application: not "" } status ? status.Application : null,
            ["trouble"] = report.Trouble.Length == 0 ? null : report.Trouble,
        }),
        ["waits"] = JsonText.ArrayOf(reports.SelectMany(report => report.Status?.Waits ?? []), wait => new JsonObject { ["change"] = wait.Change, ["reason"] = wait.Reason }),
        ["causalSpaces"] = JsonText.ArrayOf(causal, CausalStatusText.Shape),
        ["groups"] = JsonText.ArrayOf(Groups(reports), group => new JsonObject
        {
            ["group"] = group.Key,
            ["name"] = group.First().Group.Name,
            ["configEpoch"] = group.Max(item => item.Group.ConfigEpoch.Value),
            ["stage"] = group.MaxBy(item => item.Group.ConfigEpoch).Group.Stage?.ToString(),
            ["leaderEpoch"] = group.Max(item => item.Group.LeaderEpoch.Value),
            ["leader"] = LeaderOf(group),
            ["keys"] = KeysOf(group),
            ["authority"] = group.Any(item => item.Group.Configuration is { Quorums.IsAssigned: true }) ? "assigned" : "elected",
            ["assignment"] = BestInformed(group) is not { Assignment: { Version: > 0 } assignment, Configuration: { } configuration } ? null : new JsonObject
            {
                ["epoch"] = assignment.Epoch.Value,
                ["primary"] = configuration.Find(assignment.Primary)?.Node.Value,
                ["inSync"] = new JsonArray([.. assignment.InSync.Select(member => JsonValue.Create(configuration.Find(member)?.Node.Value))]),
                ["minInSync"] = configuration.Quorums.MinInSync,
            },
            ["replicas"] = JsonText.ArrayOf(group, item => new JsonObject
            {
                ["replica"] = item.Replica.Replica.Value,
                ["node"] = item.Replica.Node.Value,
                ["role"] = item.Replica.Role.ToString(),
                ["leaderEpoch"] = item.Group.LeaderEpoch.Value,
                ["e"] = item.Replica.Appended.Value,
                ["d"] = item.Replica.Durable.Value,
                ["a"] = item.Replica.Applied.Value,
                ["c"] = item.Replica.Committed.Value,
                ["t"] = item.Replica.TrimmedThrough.Value,
                ["s"] = item.Replica.StableRead.Value,
                ["lagEntries"] = LagOf(group, item.Replica),
                ["stateBytes"] = item.Group.StateBytes,
                ["quotaReached"] = item.Group.QuotaReached.Length == 0 ? null : item.Group.QuotaReached,
                ["obstacle"] = item.Group.Obstacle.Length == 0 ? null : item.Group.Obstacle,
                ["machineVersion"] = item.Group.MachineVersion == 0 ? null : item.Group.MachineVersion,
                ["supportedMachineVersion"] = item.Group.SupportedMachineVersion == 0 ? null : item.Group.SupportedMachineVersion,
                ["stateHash"] = item.Replica.StateHash?.ToString(),
                ["stoppedBecause"] = item.Replica.StoppedBecause.Length == 0 ? null : item.Replica.StoppedBecause,
            }),
        }),
    };

    private static void Print(ImmutableArray<NodeReport> reports)
    {
        foreach (IGrouping<ulong, (GroupStatus Group, ReplicaStatus Replica)> group in Groups(reports))
        {
            string keys = KeysOf(group) is { } owned ? $", keys {owned}" : "";
            var table = new Table { Title = new TableTitle(Markup.Escape($"group {group.Key} '{group.First().Group.Name}', leader {LeaderOf(group)?.ToString() ?? "none"}{keys}")) };
            foreach (string column in (string[])["node", "role", "epoch", "E", "D", "A", "C", "T", "S", "lag", "state"])
            {
                table.AddColumn(column);
            }

            foreach ((GroupStatus status, ReplicaStatus replica) in group)
            {
                table.AddRow(
                    replica.Node.ToString(), replica.Role.ToString(), status.LeaderEpoch.Value.ToString(), replica.Appended.ToString(), replica.Durable.ToString(),
                    replica.Applied.ToString(), replica.Committed.ToString(), replica.TrimmedThrough.ToString(), replica.StableRead.ToString(),
                    LagOf(group, replica).ToString(), Markup.Escape(replica.StoppedBecause.Length > 0 ? replica.StoppedBecause : replica.StateHash?.ToString() ?? ""));
            }

            Tables.Print(table);
            if (BestInformed(group) is { Assignment: { Version: > 0 } assignment, Configuration: { } configuration })
            {
                Console.WriteLine($"assigned: {AssignmentText.Of(assignment, configuration)}");
            }

            foreach ((GroupStatus status, ReplicaStatus replica) in group)
            {
                if (status.Obstacle.Length > 0)
                {
                    Console.WriteLine($"{replica.Node}: {status.Obstacle}");
                }

                if (status.QuotaReached.Length > 0)
                {
                    Console.WriteLine($"{replica.Node} has reached a quota: {status.QuotaReached}");
                }

                if (status.MachineVersion > 0 && status.MachineVersion < status.SupportedMachineVersion)
                {
                    Console.WriteLine($"{replica.Node} supports machine version {status.SupportedMachineVersion}; version {status.MachineVersion} is in force until all members do");
                }
            }
        }

        IEnumerable<NodeStatus> applications = reports.Select(report => report.Status).OfType<NodeStatus>().Where(node => node.Application != "");
        foreach (IGrouping<string, NodeStatus> build in applications.GroupBy(node => node.Application, StringComparer.Ordinal))
        {
            Console.WriteLine($"{TerminalText.Escape(build.Key)} runs on {string.Join(", ", build.Select(node => node.Node))}");
        }

        foreach (NodeReport report in reports.Where(report => report.Status is { } status && status.GroupsStarted < status.GroupsToStart))
        {
            Console.WriteLine($"{report.Status!.Node} is starting: {report.Status.GroupsStarted} of {report.Status.GroupsToStart} groups have started");
        }

        foreach (Core.ControlPlane.ControlWait wait in reports.SelectMany(report => report.Status?.Waits ?? []))
        {
            Console.WriteLine(wait);
        }

        foreach (NodeReport report in reports.Where(report => report.Status is null))
        {
            Console.Error.WriteLine($"{report.Address}: {report.Trouble}");
        }
    }

    private static IEnumerable<IGrouping<ulong, (GroupStatus Group, ReplicaStatus Replica)>> Groups(ImmutableArray<NodeReport> reports) => reports
        .Where(report => report.Status is not null)
        .SelectMany(report => report.Status!.Groups.SelectMany(group => group.Replicas.Where(replica => replica.IsLocal).Select(replica => (Group: group, Replica: replica))))
        .OrderBy(item => item.Replica.Node)
        .GroupBy(item => item.Group.Group.Value)
        .OrderBy(group => group.Key);

    private static GroupStatus BestInformed(IEnumerable<(GroupStatus Group, ReplicaStatus Replica)> group) =>
        group.MaxBy(item => item.Group.Assignment is { InSync.IsEmpty: false } assignment ? assignment.Version : 0).Group;

    private static ulong? LeaderOf(IEnumerable<(GroupStatus Group, ReplicaStatus Replica)> group) => group
        .Where(item => item.Replica.Role == ReplicaRole.Leader)
        .OrderByDescending(item => item.Group.LeaderEpoch)
        .Select(item => (ulong?)item.Replica.Node.Value)
        .FirstOrDefault();

    /// <summary>What the group owns of its space, as the replica that has applied most says, which is no witness; null for a group of no space.</summary>
    private static string? KeysOf(IEnumerable<(GroupStatus Group, ReplicaStatus Replica)> group) =>
        group.OrderByDescending(item => item.Replica.Applied.Value).Select(item => item.Group.Ownership).FirstOrDefault(ownership => ownership is not null)?.ToString();

    private static ulong LagOf(IEnumerable<(GroupStatus Group, ReplicaStatus Replica)> group, ReplicaStatus replica) =>
        replica.Role != ReplicaRole.Retired && group.Max(item => item.Replica.Committed.Value) is var committed && committed > replica.Applied.Value ? committed - replica.Applied.Value : 0;
}
