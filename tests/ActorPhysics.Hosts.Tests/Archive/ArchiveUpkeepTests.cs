using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Archive;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ArchiveUpkeepTests : IDisposable
{
    private static readonly ArchivePolicy Policy =
        new(TimeSpan.FromMilliseconds(100), BaseInterval: TimeSpan.FromMilliseconds(1), TimeSpan.FromDays(7)) { PartBytes = 10_000 };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("archive-");
    private ulong _place = 1;

    private string Archive => _folder.FullName;

    private ArchiveObjects Objects => new(ArchiveStores.Open(Archive), CancellationToken.None);

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [BothHosts]
    public async Task The_cluster_finds_a_damaged_point_stores_a_base_and_says_so_until_the_damage_is_pruned(Host host)
    {
        await using HostCluster cluster = await ArchivedCluster.New(host, Archive, nodes: 1, "archive.check-interval = 1 s").StartAsync();
        await cluster.UntilArchivedAsync();
        await cluster.AddAsync("w0", 1);
        await cluster.UntilArchivedAsync();
        string point = ArchiveNames.Point((await Objects.ListBasesAsync())[^1].After + 1);
        await File.WriteAllBytesAsync(Path.Combine(Archive, point), new byte[100]);

        await cluster.UntilArchiveAsync(status => status.NeedsAttention && status.Trouble.Contains("No time between", StringComparison.Ordinal));
        Assert.Contains($"damage: The object '{point}'", (await CommandLine.RunAsync("archive", Archive)).Output, StringComparison.Ordinal);
        Assert.Equal(1, (await CommandLine.RunAsync("archive", Archive, "--check", "--prune-before", "latest", "--dry-run")).ExitCode);

        CliResult pruned = await CommandLine.RunAsync("archive", Archive, "--check", "--prune-before", "latest");
        Assert.True(pruned.ExitCode == 0, pruned.ToString());
        await cluster.UntilArchiveAsync(status => !status.NeedsAttention);
        Assert.Equal(1, await ArchivedCluster.CentsAtAsync(Archive));
    }

    [Fact]
    public async Task A_damaged_name_of_the_owner_is_written_anew()
    {
        await using HostCluster cluster = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1).StartAsync();
        await cluster.UntilArchivedAsync();
        await cluster.StopAsync(1);
        string owner = Path.Combine(Archive, ArchiveNames.Owner);
        byte[] whole = await File.ReadAllBytesAsync(owner);
        await File.WriteAllBytesAsync(owner, whole[1..]);
        Assert.Equal(1, (await CommandLine.RunAsync("archive", Archive, "--check")).ExitCode);

        await cluster.StartAsync(1);
        await cluster.UntilArchivedAsync();

        Assert.Equal(whole, await File.ReadAllBytesAsync(owner));
    }

    [Fact]
    public async Task A_store_that_takes_no_write_is_pruned()
    {
        await using HostCluster cluster = await StartFilledAsync();
        await ArchiveAsync(cluster, Policy, refuses: _ => false, until: async () => (await Objects.ListBasesAsync()).Count >= 3);

        ArchivePolicy shortened = Policy with { Retention = Policy.BaseInterval };
        await ArchiveAsync(cluster, shortened, refuses: _ => true, until: async () => (await Objects.ListBasesAsync()).Count == 1);

        Assert.Equal(5, await ArchivedCluster.CentsAtAsync(Archive));
    }

    [Fact]
    public async Task A_cluster_with_another_history_prunes_nothing()
    {
        await using HostCluster cluster = await StartFilledAsync();
        string older = Path.Combine(cluster.Folder, "older");
        await cluster.StopAsync(1);
        CopiedClusterTests.CopyFolder(cluster.DataOf(1), older);
        await cluster.StartAsync(1);
        await ArchiveAsync(cluster, Policy, refuses: _ => false, until: async () => (await Objects.ListBasesAsync()).Count >= 3);
        await cluster.WipeAsync(1);
        CopiedClusterTests.CopyFolder(older, cluster.DataOf(1));
        await cluster.StartAsync(1);
        _place = 2;
        int refusals = 0;

        await ArchiveAsync(
            cluster,
            Policy with { Retention = Policy.BaseInterval },
            refuses: _ => Interlocked.Increment(ref refusals) > 0,
            until: () => Task.FromResult(Volatile.Read(ref refusals) >= 15));

        Assert.InRange((await Objects.ListBasesAsync()).Count, 3, int.MaxValue);
    }

    [Fact]
    public async Task A_base_that_does_not_fit_gives_its_room_back()
    {
        await using HostCluster cluster = await StartFilledAsync();
        int refusals = 0;

        await ArchiveAsync(
            cluster,
            Policy,
            refuses: name => name.EndsWith("/000003", StringComparison.Ordinal) && Interlocked.Increment(ref refusals) > 0,
            until: () => Task.FromResult(Volatile.Read(ref refusals) >= 3));

        // The last attempt may have been cut off.
        Assert.InRange((await Objects.ListAsync(ArchiveNames.Parts)).Count, 0, 3);
    }

    private static async Task<HostCluster> StartFilledAsync()
    {
        var cluster = new HostCluster(Host.Standalone, nodes: 1) { Machines = (_, machines) => machines.AddEntity<Wallet>("wallet") };
        await cluster.StartAsync();
        await cluster.AddAsync("w0", 5);
        await cluster.EntitiesOf(1).Get<Wallet>("large").AskAsync(new Scramble(StateBytes: 60_000, Seed: 1));
        return cluster;
    }

    private async Task ArchiveAsync(HostCluster cluster, ArchivePolicy policy, Func<string, bool> refuses, Func<Task<bool>> until)
    {
        using var stop = new CancellationTokenSource();
        using var store = new FullStore(ArchiveStores.Open(Archive), refuses);
        Task running = new Archiver(await cluster.ConnectAsync(), store, policy, new() { Name = "test", Place = _place }, stop.Token)
            .RunAsync(() => Task.FromResult(true));
        try
        {
            await HostCluster.UntilAsync(until);
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }
    }

    private sealed class FullStore(IArchiveStore store, Func<string, bool> refuses) : IArchiveStore
    {
        public string Location => store.Location;

        // A call that is cancelled may still take effect, after the test has looked.
        public Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
            refuses(name) ? throw new IOException("No space left on device") : store.TryCreateAsync(name, content, CancellationToken.None);

        public Task<byte[]?> ReadAsync(string name, CancellationToken cancellation) => store.ReadAsync(name, cancellation);

        public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation) => store.ListAsync(folder, cancellation);

        public Task DeleteAsync(string name, CancellationToken cancellation) => store.DeleteAsync(name, CancellationToken.None);

        public void Dispose() => store.Dispose();
    }
}
