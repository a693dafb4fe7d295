using ActorPhysics.Client;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests.Assigned;

internal static class Failover
{
    /// <summary>What the replicas of primary-backup groups report.</summary>
    public static async Task<GroupStatus[]> StatusAsync(ActorPhysicsClient client) =>
        [.. (await client.StatusAsync()).SelectMany(report => report.Status?.Groups ?? []).Where(group => group.Configuration is { Quorums.IsAssigned: true })];

    /// <summary>Kills the primary of the first assigned group, and returns its node once all such groups have a primary again.</summary>
    /// <remarks>On a busy machine a backup may drop out just before the kill. Its group then rightly waits, so the node is started for another try.</remarks>
    public static async Task<int> KillPrimaryAsync(ActorPhysicsClient client, int groups, Func<int, Task> kill, Func<int, Task> start)
    {
        GroupStatus[] seen = [];
        async Task<GroupStatus[]> PrimariesAsync() =>
            [.. (seen = await StatusAsync(client)).Where(group => group.Replicas[0].Role == ReplicaRole.Leader).DistinctBy(group => group.Group)];
        bool IsWaiting() => seen.Any(group => group.Obstacle.StartsWith("waiting", StringComparison.Ordinal));

        int victim = 0;
        await HostCluster.UntilAsync(async () =>
        {
            GroupStatus[] whole = [.. (await PrimariesAsync()).Where(group => group is { Assignment.InSync.Length: 2, Configuration.Target: null })];
            if (whole.Length < groups)
            {
                return false;
            }

            victim = (int)whole.MinBy(group => group.Group)!.LeaderNode.Value;
            await kill(victim);
            await HostCluster.UntilAsync(async () => (await PrimariesAsync()).Length == groups || IsWaiting());
            await (IsWaiting() ? start(victim) : Task.CompletedTask);
            return !IsWaiting();
        });
        return victim;
    }
}
