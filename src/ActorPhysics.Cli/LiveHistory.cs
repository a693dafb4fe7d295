using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.History;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli;

/// <summary>Builds history trees from what the replicas of a running cluster answer. Replicas that are left out are named on standard error.</summary>
internal static class LiveHistory
{
    /// <param name="groups">Numbers or names. With neither these nor a space, all groups are read.</param>
    public static async Task<IReadOnlyList<HistoryTree>> ReadAsync(ActorPhysicsClient client, string[] groups, string? space, CancellationToken cancellation)
    {
        ImmutableArray<NodeReport> reports = await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false);
        foreach (NodeReport silent in reports.Where(report => report.Status is null))
        {
            Warn($"{silent.Address} is left out: {silent.Trouble}");
        }

        (NodeAddress Node, GroupStatus Group)[] replicas =
        [
            .. from report in reports
               from status in report.Status?.Groups ?? []
               where status.Replicas.Any(replica => replica is { IsLocal: true, Role: not ReplicaRole.Retired })
               where groups is [] || groups.Any(name => IsNamed(status, name))
               where space is null || status.Name.StartsWith(space + "/", StringComparison.Ordinal)
               orderby status.Group
               select (report.Address, status),
        ];
        string? missing = groups.FirstOrDefault(name => !replicas.Any(replica => IsNamed(replica.Group, name)));
        if (missing is not null || (space is not null && replicas is []))
        {
            throw new InvalidDataException($"no node that answered hosts {(missing is null ? "a group" : $"the group '{missing}'")}{(space is null ? "" : $" of the space '{space}'")}");
        }

        var trees = new List<HistoryTree>();
        foreach (IGrouping<GroupId, NodeAddress> group in replicas.GroupBy(replica => replica.Group.Group, replica => replica.Node))
        {
            ReplicaHistory?[] answers = await Task.WhenAll(group.Select(node => AskAsync(client, node, group.Key, cancellation))).ConfigureAwait(false);
            ReplicaHistory[] histories = [.. answers.OfType<ReplicaHistory>()];
            foreach (ReplicaHistory superseded in histories.Except(ReplicaHistory.Current(histories)))
            {
                Warn($"{superseded.Replica} of {group.Key} is left out: a forced recovery has superseded it");
            }

            if (histories.Length > 0)
            {
                trees.Add(ReplicaHistory.TreeOf(group.Key, histories));
            }
        }

        return trees;
    }

    /// <summary>Accepts <c>7</c> and <c>g7</c>.</summary>
    public static bool IsNumbered(GroupId group, string text) => text == group.ToString() || text == group.Value.ToString(CultureInfo.InvariantCulture);

    private static bool IsNamed(GroupStatus group, string text) => text == group.Name || IsNumbered(group.Group, text);

    private static async Task<ReplicaHistory?> AskAsync(ActorPhysicsClient client, NodeAddress node, GroupId group, CancellationToken cancellation)
    {
        try
        {
            ReadOnlyMemory<byte> result = await client
                .OrderAsync(node, RequestKind.History, group, ReplicaHistory.EncodeQuery(), client.Options.RequestTimeout, cancellation).ConfigureAwait(false);
            return ReplicaHistory.Decode(result.Span) ?? throw new InvalidDataException($"{node} sent an unreadable history of {group}");
        }
        catch (Exception failure) when (failure is RequestException or DialException)
        {
            Warn($"{group} at {node} is left out: {failure.Message}");
            return null;
        }
    }

    private static void Warn(string text) => Console.Error.WriteLine(text);
}
