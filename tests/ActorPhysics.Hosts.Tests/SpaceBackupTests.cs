using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SpaceBackupTests
{
    private const string OnlyConfig = "groups = [ { id = 2, name = config, machine = config, members = [1] } ]";

    private static readonly SpaceSettings Orders = new() { Name = "orders", Specification = "kv", Replicas = 1 };

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task Broken_spaces_are_skipped_and_a_quorum_rule_gives_way_to_fewer_nodes(Host host)
    {
        await using HostCluster old = await new HostCluster(host, nodes: 3, OnlyConfig).StartAsync();
        ActorPhysicsClient client = await CreateAsync(
            old, Orders with { Replicas = 3, Quorums = new FlexibleShape(2, 2) }, Orders with { Name = "scratch", InitialShards = 3 }, SpaceSettings.Causal("carts", 3));
        await new KvSpaceClient(client, "orders").PutAsync("key", new byte[] { 7 });
        await old.KillAsync(3);
        (string file, string target) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));

        Assert.Equal(["scratch", "carts"], (await new BackupClient(client) { Spaces = ["orders"], RequiresComplete = true }.WriteAsync(Stream.Null)).SkippedSpaces.ToArray());
        CliResult saved = await old.RunAsync("backup", file, "--skip-space", "scratch", "--skip-space", "carts", "--skip-space", "cart");
        Assert.True(saved.ExitCode == 0, $"{saved}");
        Assert.Contains("skipped: scratch, carts", saved.Output, StringComparison.Ordinal);
        Assert.Contains("no space 'cart' to skip", Assert.Single(saved.Errors.Split('\n'), line => line.StartsWith("warning", StringComparison.Ordinal)), StringComparison.Ordinal);
        var misspelt = new ClusterCut(client, CancellationToken.None) { Spaces = new SpaceSelection(["order"], []) };
        Assert.Null(await misspelt.TakeAsync(pauseMs: 1000));
        Assert.Contains("there is no space 'order'", misspelt.Trouble, StringComparison.Ordinal);

        Assert.Throws<ArgumentException>(() => BackupFile.Restore(file, target, ["scratch"]));
        BackupFile.Restore(file, target, ["orders"]);
        string settings = await File.ReadAllTextAsync(BackupFile.SettingsIn(target)!) + "actorphysics.group-defaults.members = [1]";
        await using HostCluster restored = await new HostCluster(host, nodes: 1) { Overrides = _ => settings }.StartAsync();
        ActorPhysicsClient again = await restored.ConnectAsync();
        Assert.Equal(7, (await new KvSpaceClient(again, "orders").GetAsync("key")).Result.Value!.Value.Span[0]);
        Assert.IsType<MajorityShape>(Assert.Single(await new ControlClient(again).SpacesAsync()).Settings.Quorums);
    }

    [Fact]
    public async Task A_backup_starts_again_when_a_shard_on_disk_is_merged_away_before_it_is_read()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2, OnlyConfig).StartAsync();
        ActorPhysicsClient client = await CreateAsync(cluster, Orders with { Storage = StateStorage.Disk, InitialShards = 2 });
        await Task.WhenAll(Enumerable.Range(0, 20).Select(key => new KvSpaceClient(client, "orders").PutAsync($"{key}", new byte[100_000]).AsTask()));
        var merge = new OnFirstChunk(new Lazy<Task>(() => Task.Run(async () =>
        {
            await HostCluster.UntilAsync(async () => (await new ControlClient(client).MergeIntoAsync("orders", 1)).IsSo);
            await HostCluster.UntilAsync(async () => (await new ControlClient(client).DescribeAsync("orders"))!.Groups.Length == 1);
        })));
        using var file = new MemoryStream();

        BackupSummary summary = await new BackupClient(client).WriteAsync(file, merge);

        Assert.Equal(2, summary.Groups);
        Assert.InRange(file.Length, 2_000_000, 2_100_000);
    }

    private static async Task<ActorPhysicsClient> CreateAsync(HostCluster cluster, params SpaceSettings[] spaces)
    {
        await cluster.UntilRegisteredAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(1, 2);
        foreach (SpaceSettings space in spaces)
        {
            await HostCluster.UntilAsync(async () => (await new ControlClient(client).CreateSpaceAsync(space)).IsSo);
        }

        return client;
    }

    private sealed class OnFirstChunk(Lazy<Task> work) : IProgress<BackupProgress>
    {
        public void Report(BackupProgress value) => work.Value.GetAwaiter().GetResult();
    }
}
