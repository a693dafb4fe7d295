using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Nodes lose their storage while their settings still have <c>cluster.restore-from</c>.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class WipeAfterRestoreTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-backup-");
    private string _settings = "";

    private string Target => Path.Combine(_folder.FullName, "restored");

    public async Task InitializeAsync()
    {
        await using HostCluster old = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        var backup = new BackupClient(await old.ConnectAsync());
        string file = Path.Combine(_folder.FullName, "backup");
        await BackupFile.SaveAsync(file, output => backup.WriteAsync(output));
        BackupFile.Restore(file, Target);
        _settings = string.Join('\n', (await File.ReadAllLinesAsync(BackupFile.SettingsIn(Target)!)).Where(line => line.StartsWith("  cluster.", StringComparison.Ordinal)));
    }

    public Task DisposeAsync()
    {
        _folder.Delete(recursive: true);
        return Task.CompletedTask;
    }

    [Theory]
    [BothHosts]
    public async Task A_wiped_node_does_not_import_again_and_is_replaced(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 3, _settings).StartAsync();

        // No peer is left that could tell the node of its loss.
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2), cluster.WipeAsync(3));
        await cluster.StartAsync(3);
        ActorPhysicsClient client = await cluster.ConnectAsync(3);
        await UntilBothGroupsAsync(group => group.Replicas.Any(replica =>
            replica.Role == ReplicaRole.Retired && replica.StoppedBecause.Contains("imported the backup before", StringComparison.Ordinal)));

        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await UntilBothGroupsAsync(group => group.Configuration is { Stage: MembershipStage.Settled } now && now.Members.Any(member => member.Replica.Value > 3));

        Task UntilBothGroupsAsync(Func<GroupStatus, bool> condition) =>
            HostCluster.UntilAsync(async () => (await client.StatusAsync()).Any(node => node.Status is { Node.Value: 3 } status && status.Groups.Count(condition) == 2));
    }

    [Fact]
    public async Task A_node_starts_only_once_it_has_recorded_its_import()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, _settings).StartAsync();
        await cluster.KillAsync(1);
        string marker = Directory.GetFiles(Path.Combine(Target, "restore"), "*.imported")[0];

        // Unlike permissions, a folder in its place stops root too.
        File.Delete(marker);
        Directory.CreateDirectory(marker);
        Assert.Contains("that it can write to", (await Assert.ThrowsAnyAsync<Exception>(() => cluster.StartAsync(1))).Message, StringComparison.Ordinal);

        await cluster.KillAsync(1);
        Directory.Delete(marker);
        await cluster.StartAsync(1);
        Assert.True(File.Exists(marker));
    }
}
