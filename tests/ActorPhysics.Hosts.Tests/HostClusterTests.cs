using System.Reflection;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Testing;
using Xunit.Sdk;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(SharedClusters))]
public sealed class HostClusterTests(SharedClusters clusters)
{
    [Fact]
    public async Task The_akka_host_under_test_has_the_write_ahead_log_the_direct_link_and_rocksdb()
    {
        HostCluster cluster = await clusters.OfAsync(Host.Akka);
        await cluster.EntitiesOf(1).Get<Wallet>("stored as in production").AskAsync(new Add(1));

        Assert.NotEmpty(FilesOfFirstNode("*.segment"));
        await HostCluster.UntilAsync(() => Task.FromResult(FilesOfFirstNode("MANIFEST-*").Length > 0));
        await HostCluster.UntilAsync(() => cluster.OnCoreAsync(1, core => core.Ports.Network.DirectLinks.Count(link => link.IsUp) == 2));

        string[] FilesOfFirstNode(string pattern) => Directory.GetFiles(cluster.DataOf(1), pattern, SearchOption.AllDirectories);
    }

    [Fact]
    public async Task A_quick_test_cannot_start_a_cluster_of_its_own()
    {
        FailException refusal = await Assert.ThrowsAsync<FailException>(async () =>
        {
            await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        });

        Assert.Contains("is a quick test", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>xunit initializes a class before the guard learns which test runs.</summary>
    [Fact]
    public void No_quick_test_has_a_cluster_that_its_class_starts_for_it() => Assert.Empty(
        from type in typeof(HostCluster).Assembly.GetTypes()
        where type.IsAssignableTo(typeof(IAsyncLifetime))
        where type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic).Any(field => field.FieldType == typeof(HostCluster))
        from test in type.GetMethods()
        where test.IsDefined(typeof(FactAttribute)) && QuickLevelGuardAttribute.IsQuick(test)
        select $"{type.Name}.{test.Name}");
}
