using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Samples.Agents.Audit;

/// <summary>Does to the shards of the entities what an operator does with the command line.</summary>
internal sealed class Shards(ActorPhysicsClient client, CancellationToken cancellation)
{
    private const string Space = "entities";

    private readonly ControlClient _control = new(client);

    /// <summary>The node that leads each shard, or 0 during an election.</summary>
    public async Task<Dictionary<GroupId, int>> ReadLeadersAsync()
    {
        SpaceView space = (await _control.DescribeAsync(Space, cancellation))!;
        var reports = await client.StatusAsync(cancellation: cancellation);
        var views = reports.SelectMany(report => report.Status?.Groups ?? []).ToLookup(view => view.Group);
        return space.Groups.ToDictionary(
            shard => shard.Group, shard => (int)(views[shard.Group].MaxBy(view => view.LeaderEpoch)?.LeaderNode.Value ?? 0));
    }

    /// <summary>Tries to give every node calls to run. No check depends on its success.</summary>
    public async Task SpreadLeadersAsync()
    {
        foreach ((int index, GroupId shard) in (await ReadLeadersAsync()).Keys.Index())
        {
            await TryTransferAsync(shard, NodeAfter(index));
        }
    }

    public async Task MoveEveryLeaderAsync()
    {
        foreach ((GroupId shard, int leader) in await ReadLeadersAsync())
        {
            int next = NodeAfter(leader);
            await Wait.UntilAsync(async () => await TryTransferAsync(shard, next) || await TryTransferAsync(shard, NodeAfter(next)));
        }
    }

    public async Task SplitEveryShardAsync()
    {
        int shards = 2 * (await ReadLeadersAsync()).Count;
        await Wait.UntilAsync(async () => (await _control.SplitIntoAsync(Space, shards, timeout: Wait.Patience, cancellation: cancellation)).IsSo);
    }

    private static int NodeAfter(int node) => (node % Cluster.Nodes.Length) + 1;

    private async Task<bool> TryTransferAsync(GroupId shard, int node)
    {
        try
        {
            await client.TransferLeadershipAsync(shard, new NodeId((ulong)node), TimeSpan.FromSeconds(5), cancellation);
            return true;
        }
        catch (RequestException)
        {
            // A node that has just started must first catch up.
            return false;
        }
    }
}
