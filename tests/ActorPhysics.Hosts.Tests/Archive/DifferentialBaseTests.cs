using ActorPhysics.Client.Control;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Bases;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosts.Tests.Archive;

/// <summary>The test runs the archiver itself, with a policy under which even a small base is stored as a difference.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DifferentialBaseTests : IDisposable
{
    private const int Wallets = 200;

    private static readonly ArchivePolicy Policy =
        new(TimeSpan.FromMilliseconds(100), BaseInterval: TimeSpan.FromMilliseconds(1), TimeSpan.FromDays(7))
        {
            PartBytes = 100_000,
            MinDifferentialBytes = 0,
        };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("archive-");
    private BackupKeys _keys = BackupKeys.None;

    private string Archive => Path.Combine(_folder.FullName, "first");

    private ArchiveObjects Objects => new(ArchiveStores.Open(Archive), CancellationToken.None) { Keys = _keys };

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [BothHosts]
    public async Task A_second_base_has_only_what_changed_and_keeps_the_first_past_the_retention(Host host)
    {
        StoredBase last;
        await using (HostCluster old = await StartFilledAsync(host))
        {
            StoredBase first = (await NextBaseAsync(old)).Full;
            await old.AddAsync("w0", 5);
            await old.AddAsync("new", 7);
            StoredBase second = await NextBaseAsync(old);
            Assert.Equal(first.Name, second.Full.Name);
            Assert.InRange(second.File.Length, 1, first.File.Length / 50);

            await new ControlClient(await old.ConnectAsync()).SplitIntoAsync("entities", 5);
            last = await NextBaseAsync(old);
            Assert.Equal(first.Name, last.Full.Name);
        }

        await PruneAllThatMayGoAsync(last);

        string time = ArchiveTime.Text(last.Name.TakenAt);
        Assert.Equal(5, await ArchivedCluster.CentsAtAsync(Archive, time));
        await using HostCluster restored = await ArchivedCluster.Restored(host, Archive, time, $"{Archive}-next", nodes: 1).StartAsync();
        Assert.Equal((6, 8), (await restored.AddAsync("w0", 1), await restored.AddAsync("new", 1)));
        Assert.Single((await restored.EntitiesOf(1).States<WalletState>().ListAsync("w199")).Items);
    }

    [Fact]
    public async Task A_damaged_full_base_fails_its_differentials_and_is_replaced()
    {
        await using HostCluster cluster = await StartFilledAsync(Host.Standalone);
        await NextBaseAsync(cluster);
        StoredBase second = await NextBaseAsync(cluster);
        string part = ArchiveNames.Part(second.Full.File.Folder, 2);
        await File.WriteAllBytesAsync(Path.Combine(Archive, part), new byte[100]);

        InvalidDataException refusal = Assert.Throws<InvalidDataException>(() => new ArchiveReader(Objects).Find(time: null));
        Assert.Contains(part, refusal.Message, StringComparison.Ordinal);

        StoredBase third = await NextBaseAsync(cluster);
        ArchiveDamage damage = (await ArchiveTail.ReadAsync(Objects)).Damage;
        Assert.True(damage.Affects(second.Name) && damage.Affects(second.Full.Name));
        Assert.All(damage.Findings, finding => Assert.Contains(part, finding, StringComparison.Ordinal));

        await PruneAllThatMayGoAsync(third);
        Assert.Equal(third.Full.Name, (await Objects.ListStoredBasesAsync())[0]);
        Assert.Empty(new ArchiveReader(Objects).Find(time: null).Warnings);
    }

    [Fact]
    public async Task A_full_base_is_due_after_half_of_the_retention()
    {
        await using HostCluster cluster = await StartFilledAsync(Host.Standalone);
        await NextBaseAsync(cluster);

        StoredBase second = await NextBaseAsync(cluster, Policy with { Retention = TimeSpan.FromMilliseconds(2) });

        Assert.Empty(second.File.FullBase);
    }

    [Fact]
    public async Task No_base_refers_to_one_from_before_its_key()
    {
        await using HostCluster cluster = await StartFilledAsync(Host.Standalone);
        await NextBaseAsync(cluster);
        _keys = BackupKeys.Load(new BackupKeyFiles(_folder.FullName).FileOf("first"));

        StoredBase second = await NextBaseAsync(cluster, Policy with { Keys = _keys });
        StoredBase third = await NextBaseAsync(cluster, Policy with { Keys = _keys });

        Assert.Equal(("first", second.Full.Name), (second.Full.File.KeyName, third.Full.Name));
        Assert.Empty(new ArchiveReader(Objects).Find(time: null).Warnings);
    }

    private static async Task<HostCluster> StartFilledAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1) { Machines = (_, machines) => machines.AddEntity<Wallet>("wallet") }.StartAsync();
        await Task.WhenAll(Enumerable.Range(0, Wallets)
            .Select(async id => await cluster.EntitiesOf(1).Get<Wallet>($"w{id}").AskAsync(new Scramble(StateBytes: 5000, Seed: id))));
        return cluster;
    }

    private Task PruneAllThatMayGoAsync(StoredBase last) =>
        new ArchivePruner(Objects, Policy with { Retention = Policy.BaseInterval }, TimeProvider.System)
            .PruneAsync(new LogTime(last.Name.TakenAt.UnixMilliseconds + 1000));

    /// <summary>Runs an archiver until it has stored a base.</summary>
    private async Task<StoredBase> NextBaseAsync(HostCluster cluster, ArchivePolicy? policy = null)
    {
        BaseName before = (await Objects.ListBasesAsync()).LastOrDefault();
        using var stop = new CancellationTokenSource();
        using IArchiveStore store = ArchiveStores.Open(Archive);
        Task running = new Archiver(await cluster.ConnectAsync(), store, policy ?? Policy, new() { Name = "test", Place = 1 }, stop.Token)
            .RunAsync(() => Task.FromResult(true));
        await HostCluster.UntilAsync(async () => (await Objects.ListBasesAsync()).LastOrDefault() != before);
        await stop.CancelAsync();
        await running;
        return await StoredBase.OpenAsync(Objects, (await Objects.ListBasesAsync())[^1]);
    }
}
