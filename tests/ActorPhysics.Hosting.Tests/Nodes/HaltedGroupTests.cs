using ActorPhysics.Client;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class HaltedGroupTests
{
    private static GroupId Group => TestCluster.FirstGroup;

    [Fact]
    public async Task A_check_that_throws_on_one_replica_halts_it()
    {
        await using TestCluster cluster = await new TestCluster(nodes: 3, WordList.Group, node => WordList.Register(isBuggy: node == 3)).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await cluster.StopAsync(3);
        await WordList.Of(client).ApplyAsync("a");
        TransactionOutcome outcome = await client.Transactions.ExecuteAsync(
            [TransactionStep.Expect(Group, "poison"u8.ToArray(), "a;"u8.ToArray()), TransactionStep.Do(Group, "b"u8.ToArray())]);
        Assert.Equal(TransactionFate.Committed, outcome.Fate);

        await cluster.StartAsync(3);

        await TestCluster.UntilAsync(async () => (await cluster.ReplicaAsync(3)).Role == ReplicaRole.Stopped);
        Assert.Matches("halted at entry.*a bug in Query", (await cluster.ReplicaAsync(3)).StoppedBecause);
    }

    [Fact]
    public async Task A_halted_group_replaces_a_lost_member_once_and_can_then_quarantine()
    {
        await using TestCluster cluster = await new TestCluster(nodes: 3, WordList.Group, _ => WordList.Register(isBuggy: true)).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await WordList.Of(client).ApplyAsync("a");
        LogIndex entry = await HaltAsync(cluster, client);
        int leader = 0;
        await TestCluster.UntilAsync(async () => (leader = (int)(await cluster.GroupAsync(1)).LeaderNode.Value) != 0);
        int node = (leader % 3) + 1;
        ReplicaId lost = (await cluster.ReplicaAsync(node)).Replica;

        await cluster.KillAsync(node);
        Directory.Delete(cluster.FolderOf(node), recursive: true);
        await cluster.StartAsync(node);

        await TestCluster.UntilAsync(async () =>
            await cluster.FindGroupAsync(node) is { IsConfigurationCommitted: true, Configuration: { Stage: MembershipStage.Settled } now } group
            && now.Find(lost) is null && group.Replicas[0].Role == ReplicaRole.Stopped);
        await AssertDelayedRequestsEvictNobodyAsync(cluster, leader, node, lost);
        var recovery = new RecoveryClient(client, Group);
        RequestRefusedException refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => recovery.QuarantineAsync(entry));
        Assert.Contains("former member", refusal.Message, StringComparison.Ordinal);
        await recovery.QuarantineAsync(entry, acceptLoss: true);
        await cluster.StopAsync(leader);
        Assert.Equal("a;b;", (await WordList.Of(client).ApplyAsync("b")).Result);
    }

    private static async Task AssertDelayedRequestsEvictNobodyAsync(TestCluster cluster, int sender, int node, ReplicaId lost)
    {
        GroupStatus group = await cluster.GroupAsync(node);
        var order = new HostReplicaOperation(new ReplicaId(99), Charter: null, group.Configuration!.Incarnation);
        byte[] replace = ProtoEncoding.ToArray<ReplaceReplicaOperation, ReplaceReplicaOperation>(new ReplaceReplicaOperation(order, lost, new ReplicaId(3), IsFounder: true));
        byte[] host = ProtoEncoding.ToArray<HostReplicaOperation.Encoder, HostReplicaOperation>(order);

        Assert.True((await cluster[sender].AskAsync(cluster[node].Id, Group, RequestKind.ReplaceLostReplica, replace, Deadline.Long)).IsDone);
        Assert.False((await cluster[sender].AskAsync(cluster[node].Id, Group, RequestKind.HostReplica, host, Deadline.Long)).IsDone);

        Assert.Equal(group.Replicas[0].Replica, (await cluster.GroupAsync(node)).Replicas[0].Replica);
    }

    private static async Task<LogIndex> HaltAsync(TestCluster cluster, ActorPhysicsClient client)
    {
        using var giveUp = new CancellationTokenSource();
        Task write = WordList.Of(client).ApplyAsync("poison", cancellation: giveUp.Token).AsTask();
        foreach (int node in cluster.Running)
        {
            await TestCluster.UntilAsync(async () => (await cluster.ReplicaAsync(node)).Role == ReplicaRole.Stopped);
        }

        await giveUp.CancelAsync();
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => write);
        return (await cluster.ReplicaAsync(1)).Applied.Next;
    }
}
