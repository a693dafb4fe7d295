using ActorPhysics.Cli.Tests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class InterruptedReplacementTests
{
    [Theory]
    [BothHosts]
    public async Task The_next_leader_finishes_a_replacement_whose_new_member_had_not_caught_up(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 4).StartAsync();
        await cluster.SucceedsAsync("put", "key", "value");
        await cluster.UntilRegisteredAsync();
        await HostCluster.UntilLeadsAsync(await cluster.ConnectAsync(), new GroupId(1), new NodeId(1));
        await cluster.HoldAsync(4, PausePoint.BeforeEntries | PausePoint.BeforeSnapshot);
        Task<CliResult> replacement = cluster.RunAsync("members", "1", "replace", "3", "--with", "4");
        await HostCluster.UntilAsync(async () => (await MembersAsync()).Any(member => member.Node.Value == 4));

        await cluster.KillAsync(1);
        Assert.False((await MembersAsync()).Single(member => member.Node.Value == 4).Votes);
        await cluster.HoldAsync(4, PausePoint.None);

        await HostCluster.UntilAsync(async () => await MembersAsync() is { Length: 3 } members && members.All(member => member.Votes));
        Assert.Equal([1, 2, 4], (await MembersAsync()).Select(member => (int)member.Node.Value).Order());
        await cluster.StartAsync(1);
        await replacement;
        Assert.Equal("value\n", await cluster.SucceedsAsync("get", "key"));

        async Task<Member[]> MembersAsync() =>
            [.. (await cluster.StatusAsync(2)).Groups.Single(group => group.Group.Value == 1).Configuration!.Members];
    }
}
