using ActorPhysics.Akka.Clustering;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Testing;
using Akka.Cluster;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Nodes 1 and 2 are lost, and an operator runs <c>recover --all</c> on node 3.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class RecoveredSurvivorTests
{
    private const string OnlyConfigGroup = "groups = [ { id = 2, name = config, machine = config, members = [1, 2, 3] } ]";

    private const string StaysInMinority = """
        actorphysics.node.stays-in-minority = on
        akka.cluster.split-brain-resolver.stable-after = 5 s
        akka.cluster.failure-detector.acceptable-heartbeat-pause = 5 s
        """;

    [Theory]
    [BothHosts]
    public async Task The_config_group_misses_its_copies_until_it_has_grown_back(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        await Task.WhenAll(cluster.WipeAsync(1), cluster.WipeAsync(2));
        await RecoverAsync(cluster);

        CliResult health = await cluster.RunAsync("health", "--strict");
        Assert.Contains("group 'config' has 1 of 3 copies", health.Output, StringComparison.Ordinal);

        await cluster.StartAsync(1);
        await cluster.StartAsync(2);
        var members = new MembershipClient(await cluster.ConnectAsync(3), new GroupId(2));
        await UntilAsync(async () => await members.DescribeAsync() is { IsSettled: true, Configuration.Quorums.Members.Length: 3 });
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
    }

    [Fact]
    public async Task The_survivor_counts_only_itself_as_a_holder_and_removes_the_lost_members_once_it_has_recovered()
    {
        await using HostCluster cluster = await StartAsync(Host.Akka);
        var akka = Cluster.Get(cluster.SystemOf(3));
        await UntilAsync(() => Task.FromResult(akka.State.Members.Count(member => member.Status == MemberStatus.Up) == 3));
        Assert.Equal(3, SplitDetector.HoldersIn(akka.State));
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2));
        await UntilAsync(() => Task.FromResult(cluster.Transcript.Any(line => line.Contains("and stays up", StringComparison.Ordinal))));
        Assert.Equal(3, akka.State.Members.Count);
        await UntilAsync(() => Task.FromResult(SplitDetector.HoldersIn(akka.State) == 1));

        await RecoverAsync(cluster);

        await UntilAsync(() => Task.FromResult(akka.State.Members.Count == 1));
        Assert.Equal(MemberStatus.Up, akka.SelfMember.Status);
    }

    private static async Task<HostCluster> StartAsync(Host host)
    {
        var cluster = new HostCluster(host, settings: OnlyConfigGroup + "\ncluster.needs-all-founders = on")
        {
            Overrides = _ => host == Host.Akka ? StaysInMinority : "",
        };
        await cluster.StartAsync();
        await cluster.UntilRegisteredAsync();
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
        return cluster;
    }

    /// <summary>The command is refused while the survivor still remembers a leader.</summary>
    private static Task RecoverAsync(HostCluster cluster) => UntilAsync(async () =>
    {
        await cluster.RunAsync("recover", "--all", "--accept-loss");
        return GroupView.AllOf([await cluster.StatusAsync(3)]) is [{ Leader.Group.Configuration.Members.Length: 1 }];
    });
}
