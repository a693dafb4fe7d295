using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

/// <summary>The split-brain resolver on a real link that drops all packets.</summary>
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
        CliResult written = await cluster.RunAsync("put", "key", "value", "--timeout", "60");
        Assert.True(written.ExitCode == 0, $"{written}\n{cluster.Logs}");
        Assert.Equal([ended], Saying("The split-brain resolver downs"));
    }
}
