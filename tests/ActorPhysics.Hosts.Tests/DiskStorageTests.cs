using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DiskStorageTests
{
    private static readonly GroupId Main = new(1);
    private static readonly byte[] Large = new byte[20_000];

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    [InlineData(Host.SeveralLoops)]
    public async Task A_space_on_disk_is_split_written_in_a_transaction_merged_backed_up_and_read_at_a_moment(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "group-defaults.storage = disk, snapshots.every-log-bytes = 1 KiB").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var control = new ControlClient(client);
        await HostCluster.UntilAsync(async () => (await control.NodesAsync()).Length == 1);
        ControlResult refused = await control.CreateSpaceAsync(new SpaceSettings { Name = "cell", Specification = "register", Storage = StateStorage.Disk, Replicas = 1 });
        Assert.Contains("storage = disk is not possible", refused.Detail, StringComparison.Ordinal);
        await cluster.SucceedsAsync("spaces", "create", "bank", "--storage", "disk", "--replicas", "1");
        var bank = new KvSpaceClient(client, "bank");
        await Task.WhenAll(Enumerable.Range(0, 100).Select(key => bank.AddAsync($"{key}", 10).AsTask()));
        await new KvClient(client, Main).PutAsync("key", Large);

        await HostCluster.UntilAsync(async () => (await control.SplitIntoAsync("bank", 2)).IsSo);
        await HostCluster.UntilAsync(async () =>
            (await client.Transactions.ExecuteAsync([.. Enumerable.Range(0, 10).Select(key => bank.Add($"{key}", 1))], CommandLine.Patience)).Fate == TransactionFate.Committed);
        Assert.Equal(TransactionFate.Aborted, (await client.Transactions.ExecuteAsync([bank.Add("1", 5), bank.Add("2", -50, atLeast: 0)], CommandLine.Patience)).Fate);
        await HostCluster.UntilAsync(async () => (await control.MergeIntoAsync("bank", 1)).IsSo);
        string backup = Path.Combine(cluster.Folder, "backup"), target = Path.Combine(cluster.Folder, "restored");
        await cluster.SucceedsAsync("backup", backup);

        Assert.Equal(0, (await CommandLine.RunAsync("restore", backup, "--data", target)).ExitCode);
        string text = await File.ReadAllTextAsync(Path.Combine(target, "restore.conf"));
        Assert.Contains("storage = disk", text, StringComparison.Ordinal);
        await using HostCluster restored = await new HostCluster(
            host, nodes: 1, "group-defaults.members = [1]\n" + text[(text.IndexOf('{', StringComparison.Ordinal) + 1)..text.LastIndexOf('}')]).StartAsync();
        ActorPhysicsClient again = await restored.ConnectAsync();
        KvSpacePage accounts = await again.ReadSnapshotAsync(moment => new KvSpaceClient(again, "bank").RangeAsync(level: moment));
        Assert.Equal(1010, accounts.Items.Sum(item => int.Parse(item.Value.Span, CultureInfo.InvariantCulture)));
        Assert.Equal(StateStorage.Disk, Assert.Single(await new ControlClient(again).SpacesAsync()).Settings.Storage);
        Assert.Equal(Large.Length, (await new KvClient(again, Main).GetAsync("key")).Result.Value?.Length);
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_replica_behind_the_log_gets_a_checkpoint_that_can_be_recovered_from_and_verified(Host host)
    {
        await using var cluster = new HostCluster(host, settings: "group-defaults.storage = disk, snapshots { every-log-bytes = 16 KiB, chunk-bytes = 4 KiB }");
        await cluster.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var kv = new KvClient(client, Main);
        LogIndex first = (await kv.AddAsync("count", 1)).Coordinate.Index;
        await HostCluster.UntilAsync(async () => (await LocalsAsync(client)).Count(replica => replica.Applied >= first) == 3);
        await cluster.KillAsync(3);
        LogIndex missed = (await kv.AddAsync("count", 1)).Coordinate.Index;
        await HostCluster.UntilAsync(async () =>
        {
            await kv.PutAsync("large", Large);
            return (await LocalsAsync(client)).Count(replica => replica.TrimmedThrough > missed) == 2;
        });

        await cluster.StartAsync(3);
        await HostCluster.UntilAsync(async () => (await LocalsAsync(client)).Count(replica => replica.Applied > missed) == 3);
        await cluster.KillAsync(1);
        await cluster.KillAsync(2);
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("recover", "1", "--dry-run")).ExitCode == 0);
        await cluster.SucceedsAsync("recover", "1", "--accept-loss");

        Assert.Equal("2\n", await cluster.SucceedsAsync("get", "count"));
        await cluster.KillAsync(3);
        string data = cluster.DataOf(3);
        Assert.Equal(0, (await CommandLine.RunAsync("verify", data)).ExitCode);
        foreach (string table in Directory.GetFiles(host == Host.AkkaSql ? $"{data}-store" : data, "*.sst", SearchOption.AllDirectories))
        {
            await File.WriteAllBytesAsync(table, new byte[new FileInfo(table).Length]);
        }

        Assert.Contains(".sst' is damaged", (await CommandLine.RunAsync("verify", data)).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Large_values_that_small_ones_replaced_leave_the_disk()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "group-defaults.storage = disk, snapshots.every-log-bytes = 5 MB").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var kv = new KvClient(client, Main);
        byte[] value = new byte[900_000];
        new Random(1).NextBytes(value);
        await HostCluster.UntilAsync(async () =>
        {
            await PutAllAsync(value);
            return (await LocalsAsync(client)).Any(replica => replica.TrimmedThrough != default);
        });
        await PutAllAsync([1]);

        // A node that is short of room compacts with short pauses.
        await cluster.KillAsync(1);
        cluster.Overrides = _ => "actorphysics.quota.min-free-disk-bytes = 1000000 GiB";
        await cluster.StartAsync(1);

        await HostCluster.UntilAsync(() => Task.FromResult(TableBytesIn(cluster.DataOf(1)) < value.Length));
        Assert.Equal(1, (await kv.GetAsync("0")).Result.Value?.Length);

        Task PutAllAsync(byte[] bytes) => Task.WhenAll(Enumerable.Range(0, 6).Select(key => kv.PutAsync($"{key}", bytes).AsTask()));
    }

    /// <summary>Null if a file was deleted meanwhile.</summary>
    private static long? TableBytesIn(string folder)
    {
        try
        {
            return new DirectoryInfo(folder).EnumerateFiles("*.sst", SearchOption.AllDirectories).Sum(file => file.Length);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private static async Task<IEnumerable<ReplicaStatus>> LocalsAsync(ActorPhysicsClient client) => (await client.StatusAsync())
        .SelectMany(report => report.Status?.Groups ?? []).Where(group => group.Group == Main).SelectMany(group => group.Replicas).Where(replica => replica.IsLocal);
}
