using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>A node whose data folder went back stops voting, says so, and rejoins every group under a new replica id.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class RestoredNodeTests
{
    private const string Settings = """
        config { group = 9, report-interval = 100 ms }
        groups = [ { id = 1, name = main, members = [1, 2, 3] }, { id = 9, name = config, machine = config, members = [1, 2, 3] } ]
        spaces = [ { name = orders } ]
        """;

    private const ulong Shard = 1UL << 32;
    private static readonly ulong[] Groups = [1, 9, Shard];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restored_or_emptied_node_rejoins_under_new_ids_every_time(bool isEmptied)
    {
        await using TestCluster cluster = await new TestCluster(settings: Settings).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var orders = new KvSpaceClient(client, "orders");
        ReplicaId[] before = await VotersOnThirdNodeAsync(cluster, above: new ReplicaId[Groups.Length]);
        await cluster.StopAsync(3);
        Copy(cluster.FolderOf(3), cluster.FolderOf(30));
        await cluster.StartAsync(3);

        // A restore shows only to those who have heard the run that it undoes. Node 3 may follow a leader long before that one hears it.
        foreach (ulong group in Groups)
        {
            await MakeLeaderAsync(client, group, node: 3);
            await MakeLeaderAsync(client, group, node: 2);
        }

        // The second time the copy does not even know the replicas that are members.
        for (int round = 1; round <= 2; round++)
        {
            await client.PutAsync("key", $"round {round}");
            await orders.AddAsync("count", 1);
            await VotersOnThirdNodeAsync(cluster, above: new ReplicaId[Groups.Length]);
            await cluster.KillAsync(3);
            Directory.Delete(cluster.FolderOf(3), recursive: true);
            if (!isEmptied)
            {
                Copy(cluster.FolderOf(30), cluster.FolderOf(3));
            }

            await cluster.StartAsync(3);
            before = await VotersOnThirdNodeAsync(cluster, before);
            ReplicaStatus retired = Assert.Single((await cluster.GroupAsync(3)).Replicas, replica => replica.Role == ReplicaRole.Retired);
            Assert.Matches(round == 1 ? "went back" : "went back|removed", retired.StoppedBecause);
        }

        Assert.Contains(cluster.Log.Lines, entry => entry.Line.Contains("r3 no longer votes", StringComparison.Ordinal));
        await cluster.KillAsync(3);
        await cluster.StartAsync(3);
        await cluster.KillAsync(1);
        Assert.Equal("round 2", (await client.GetAsync("key")).Result);
        Assert.Equal("2"u8.ToArray(), (await orders.GetAsync("count")).Result.Value!.Value.ToArray());
    }

    /// <summary>The planner may be moving the leader too.</summary>
    private static Task MakeLeaderAsync(ActorPhysicsClient client, ulong group, ulong node) => TestCluster.UntilAsync(
        async () => await Record.ExceptionAsync(() => client.TransferLeadershipAsync(new GroupId(group), new NodeId(node))) is null);

    /// <summary>Waits until node 3 follows or leads each group as one of three voters, with an id above the given one.</summary>
    private static async Task<ReplicaId[]> VotersOnThirdNodeAsync(TestCluster cluster, ReplicaId[] above)
    {
        var found = new ReplicaId[Groups.Length];
        for (int i = 0; i < Groups.Length; i++)
        {
            await Eventually.HoldsAsync(async () =>
            {
                GroupStatus? group = await cluster.FindGroupAsync(3, Groups[i]);
                found[i] = group?.Replicas[0].Replica ?? default;
                return group is { LeaderNode.Value: > 0, IsConfigurationCommitted: true, Configuration: { Stage: MembershipStage.Settled, Members.Length: 3 } now }
                    && now.MayLead(found[i]) && found[i].CompareTo(above[i]) > 0;
            }, () => $"Group {Groups[i]} has {found[i]}.\n{string.Join('\n', cluster.Transcript)}");
        }

        return found;
    }

    internal static void Copy(string from, string to)
    {
        foreach (string file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }
}
