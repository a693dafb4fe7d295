using ActorPhysics.Client.Backup;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SlowRestoreTests
{
    [Theory]
    [BothHosts]
    public async Task A_restore_that_outlasts_the_founding_timeout_is_not_ready_before_its_shards(Host host)
    {
        await using HostCluster old = await Customers.StartAsync(Host.Standalone);
        await old.EntitiesOf(1).Get<Customer>("anna").AskAsync(new Rename("Anna"));
        var backup = new BackupClient(await old.ConnectAsync());
        string file = Path.Combine(old.Folder, "backup");
        string target = Path.Combine(old.Folder, "restored");
        await BackupFile.SaveAsync(file, output => backup.WriteAsync(output));
        BackupFile.RestoreWithErased(file, target);
        IEnumerable<string> settings = File.ReadLines(BackupFile.SettingsIn(target)!)
            .Where(line => line.StartsWith("  cluster.", StringComparison.Ordinal))
            .Append("node.founding-timeout = 1 ms");

        await using HostCluster restored = await Customers.StartAsync(host, settings: string.Join('\n', settings));
        NodeStatus? status = null;
        await HostCluster.UntilAsync(async () => Health.OfNode(status = await restored.StatusAsync(1)).Level != HealthLevel.Unhealthy);

        Assert.DoesNotContain("only copy of", Health.OfNode(status!).ToString(), StringComparison.Ordinal);
        Assert.Equal(4, status!.Groups.Count(group => group.Name.StartsWith("entities/", StringComparison.Ordinal)));
    }
}
