using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

/// <summary>One real link of three drops all packets.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BrokenLinkTests
{
    private const string Resolver = """
        akka.cluster {
          downing-provider-class = "ActorPhysics.Akka.Clustering.ReplicaAwareDowning, ActorPhysics.Akka"
          split-brain-resolver.stable-after = 6 s
        }
        """;

    [NetworkTheory]
    [InlineData(1, 3)]
    public async Task One_end_of_a_broken_link_exits_with_an_error_and_the_others_go_on(int one, int other)
    {
        await using var cluster = new PartitionedCluster(Host.Akka, Resolver);
        await cluster.StartAllAsync();
        int[] Saying(string text) => [.. Enumerable.Range(1, 3).Where(node => cluster[node].Text.Contains(text, StringComparison.Ordinal))];
        Task UntilAsync(Func<bool> condition) => Eventually.HoldsAsync(() => Task.FromResult(condition()), () => cluster.Logs);
        await UntilAsync(() => Enumerable.Range(1, 3).All(node => Saying($"{NetworkNamespace.AddressOf(node)}:7001] to [Up]").Length > 0));

        cluster.Network.Cut((one, other));

        await UntilAsync(() => Saying("Leader is removing unreachable node").Length > 0 && Saying("the actor system ended").Length > 0);
        int ended = Assert.Single(Saying("the actor system ended"));
        Assert.Contains(ended, new[] { one, other });
        Assert.Equal(1, await cluster[ended].EndInputAsync());
        Assert.Equal([ended], Saying("ended: the node has downed itself, because its link to another member is broken"));
        CliResult written = await cluster.RunAsync("put", "key", "value", "--timeout", "60");
        Assert.True(written.ExitCode == 0, $"{written}\n{cluster.Logs}");
        Assert.Equal([ended], Saying("The split-brain resolver downs"));
    }

    [NetworkTheory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task A_split_finishes_although_the_link_between_the_config_leader_and_the_shards_leader_is_down(Host host) =>
        SplitAcrossBrokenLinkAsync(host, host == Host.Akka ? PartitionedCluster.PatientResolver : "");

    [NetworkTheory]
    [InlineData(Host.Akka)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task A_split_finishes_across_a_broken_link_with_remoting_alone(Host host) =>
        SplitAcrossBrokenLinkAsync(host, PartitionedCluster.RemotingAlone);

    private static async Task SplitAcrossBrokenLinkAsync(Host host, string settings)
    {
        const string Space = "actorphysics.spaces = [{ name = orders, machine = kv, shards = 1 }]";
        await using var cluster = new PartitionedCluster(host, $"{Space}\n{settings}");
        await cluster.StartAllAsync();

        // The config group creates the space once all nodes have registered.
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("put", "a", "a", "--space", "orders")).ExitCode == 0);
        string[] keys = ["a", "b", "c", "d"];
        await Task.WhenAll(keys.Select(key => SucceedsAsync("put", key, key, "--space", "orders")));
        (int One, int Other) link = default;
        await HostCluster.UntilAsync(async () =>
        {
            JsonArray groups = JsonNode.Parse((await cluster.RunAsync("status", "--json")).Output)!["groups"]!.AsArray();
            int LeaderOf(Func<ulong, bool> isGroup) => (int?)groups.Single(group => isGroup((ulong)group!["group"]!))!["leader"] ?? 0;
            int shard = LeaderOf(group => group > 2), config = LeaderOf(group => group == 2);
            link = (shard, config != shard ? config : (shard % 3) + 1);
            return shard != 0 && config != 0 && (config != shard || (await cluster.RunAsync("transfer-leadership", "2", $"{link.Other}")).ExitCode == 0);
        });

        cluster.Network.Cut(link);

        await SucceedsAsync("split", "orders", "--into", "2");
        Assert.Equal(keys, await Task.WhenAll(keys.Select(key => SucceedsAsync("get", key, "--space", "orders"))));
        await UntilLoggedAsync("Requests to it take that detour");
        string named = $"the link between n{Math.Min(link.One, link.Other)} and n{Math.Max(link.One, link.Other)} is down";
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("health")).Output.Contains(named, StringComparison.Ordinal));
        cluster.Network.Heal();
        await UntilLoggedAsync("answers over its link again");

        Task UntilLoggedAsync(string text) => Eventually.HoldsAsync(() => Task.FromResult(cluster.Logs.Contains(text, StringComparison.Ordinal)), () => cluster.Logs);

        async Task<string> SucceedsAsync(params string[] command)
        {
            CliResult result = await cluster.RunAsync([.. command, "--timeout", "60"]);
            Assert.True(result.ExitCode == 0, $"{string.Join(' ', command)}: {result}\n{cluster.Logs}");
            return result.Output.Trim();
        }
    }
}
