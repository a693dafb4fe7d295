using System.IO.Compression;
using System.Text;
using ActorPhysics.Akka.Leases;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Escrow;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Streams;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Escrow;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using Akka.Actor;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Opens every kind of space, a Byzantine group and a backup, as the latest release wrote them.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReleasedFeatureTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-released-").FullName;

    public static IEnumerable<object[]> Stores => Release.Combine([Release.Latest], FeatureSet.Stores);

    public static IEnumerable<object[]> Hosts => Release.Combine([Release.Latest], ["write-ahead", "akka"]);

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task Every_kind_of_space_keeps_its_contents_and_takes_new_writes(string version, string store)
    {
        var set = new FeatureSet(store);
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{set.Name}.zip"), _folder);

        // The second start opens what the first has added to the old data.
        for (int earlierStarts = 0; earlierStarts < 2; earlierStarts++)
        {
            await using var cluster = new FeatureCluster(set, _folder);
            await cluster.StartAsync();
            await Task.WhenAll(CheckAndExtendAsync(cluster, earlierStarts), CheckAndSellSeatsAsync(cluster, earlierStarts));
        }
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task A_Byzantine_group_keeps_its_contents_and_takes_new_writes(string version, string store)
    {
        var set = new FeatureSet(store, IsByzantine: true);
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{set.Name}.zip"), _folder);
        for (int earlierStarts = 0; earlierStarts < 2; earlierStarts++)
        {
            await using var cluster = new FeatureCluster(set, _folder);
            await cluster.StartAsync();
            await CheckMainGroupAsync(cluster.Client, earlierStarts);
        }
    }

    [Theory]
    [MemberData(nameof(Hosts))]
    public async Task A_backup_restores_every_kind_of_space_in_either_host(string version, string store)
    {
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{FeatureSet.Backup}.zip"), _folder);
        string data = Path.Combine(_folder, "restored");

        BackupFile.RestoreWithErased(Path.Combine(_folder, FeatureSet.Backup), data);

        await using var cluster = new FeatureCluster(new FeatureSet(store), data);
        await cluster.StartAsync();
        await CheckAndExtendAsync(cluster, earlierStarts: 0);
        EscrowPool seats = await Contents.SeatsOf(cluster.Client).ReadLedgerAsync();
        Assert.Equal((100, 80), (seats.Total, seats.Available));
    }

    public void Dispose()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Each part finds the release's writes and one from each earlier start, and adds one.</summary>
    private static Task CheckAndExtendAsync(FeatureCluster cluster, int earlierStarts) => Task.WhenAll(
    [
        CheckMainGroupAsync(cluster.Client, earlierStarts),
        .. Contents.KvSpaces.Select(space => CheckKeysAsync(cluster.Client, space, earlierStarts)),
        .. Contents.StreamSpaces.Select(space => CheckStreamAsync(cluster.Client, space, earlierStarts)),
        CheckCausalAsync(cluster, earlierStarts),
        CheckCartAsync(cluster, earlierStarts),
        cluster.Actors is { } system ? CheckLeasesAsync(system, earlierStarts) : Task.CompletedTask,
    ]);

    private static async Task CheckMainGroupAsync(ActorPhysicsClient client, int earlierStarts)
    {
        var main = new KvClient(client, Contents.MainGroup);
        Assert.Equal(Expected("main"), TextOf((await main.RangeAsync(prefix: "key-")).Result.Items));
        Assert.Equal($"{earlierStarts + 1}", TextOf((await main.AddAsync("starts", 1)).Result.Value));
    }

    private static async Task CheckKeysAsync(ActorPhysicsClient client, string name, int earlierStarts)
    {
        var space = new KvSpaceClient(client, name);
        Assert.Equal(Expected(name), TextOf((await space.RangeAsync(prefix: "key-")).Items));
        Assert.Equal(name == "split-on-disk" ? 2 : 1, (await space.Space.MapAsync()).Shards.Length);
        Assert.Equal($"{earlierStarts + 1}", TextOf((await space.AddAsync("starts", 1)).Result.Value));
    }

    private static async Task CheckStreamAsync(ActorPhysicsClient client, string name, int earlierStarts)
    {
        var streams = new StreamClient(client, name);
        int last = Contents.Writes + earlierStarts;
        Assert.Equal(
            Enumerable.Range(6, last - 5).Select(number => $"{number}: click {number}"),
            await streams.ReadAsync("clicks").Select(stored => $"{stored.Sequence}: {TextOf(stored.Data)}").ToListAsync());
        Assert.Equal([20, 40], await streams.ReadFeedAsync("round").Select(stored => stored.Event.Sequence).ToListAsync());
        Assert.Equal(new ConsumerInfo("billing", 30, Lag: last - 30, IsBelowCliff: false), await streams.ListConsumersAsync("clicks").SingleAsync());
        Assert.Equal("a blob", TextOf(await streams.GetBlobAsync("clicks", "note")));
        Assert.Equal(last + 1, await streams.AppendAsync("clicks", Encoding.UTF8.GetBytes($"click {last + 1}"), expectedSequence: last));
    }

    private static async Task CheckCausalAsync(FeatureCluster cluster, int earlierStarts)
    {
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        long likes = Contents.Writes - 5 + (3 * earlierStarts);
        foreach (int node in cluster.Nodes)
        {
            var replica = new CausalSpaceClient(client, Contents.CausalSpace) { Node = new NodeId((ulong)node) };
            CrdtValue ada = (await replica.ReadAsync(new CrdtQuery("ada"))).Result;
            Assert.Equal(
                ("eggs", "Ada", "London", true, "gift", 3),
                (ada["items"].Elements.Single(), ada["name"].Text, TextOf(ada["city"].Values.Single()), ada["open"].Flag, ada["labels"].Elements.Single(), ada["visits"].Number));
            Assert.Equal(likes++, (await replica.ReadAsync(new CrdtQuery("likes"))).Result.Number);
            await replica.UpdateAsync(CrdtUpdate.Increment("likes"), replicas: 3);
        }
    }

    private static async Task CheckAndSellSeatsAsync(FeatureCluster cluster, int earlierStarts)
    {
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        EscrowClient seats = Contents.SeatsOf(client);

        // The holder's disk is whole, so the rights that it did not spend come back.
        await seats.RecoverAsync();

        EscrowPool pool = await seats.ReadLedgerAsync();
        Assert.Equal((100, 7 + earlierStarts, 93 - earlierStarts), (pool.Total, pool.Spent, pool.Available));
        Assert.Equal(SpendOutcome.Spent, await seats.SpendAsync($"order-{earlierStarts + 2}"));
    }

    private static async Task CheckCartAsync(FeatureCluster cluster, int earlierStarts)
    {
        await using var cart = new PersistentCart(cluster);
        Assert.Equal(earlierStarts == 0 ? "[milk eggs] tea rice jam" : "[milk eggs] tea rice jam jam", await cart.AddAsync("jam"));
        Assert.Equal(earlierStarts == 0 ? "3:tea 4:rice 5:jam" : "3:tea 4:rice 5:jam 6:jam", await cart.TaggedEventsAsync());
    }

    private static async Task CheckLeasesAsync(ActorSystem system, int earlierStarts)
    {
        Assert.False(await Contents.LeaseOf(system, "held", "reader").Acquire());

        PhysicsLease released = Contents.LeaseOf(system, "released", "reader");
        Assert.True(await released.Acquire());
        Assert.Equal(3 + earlierStarts, released.FencingToken);
        Assert.True(await released.Release());
    }

    /// <summary>The first key was deleted.</summary>
    private static IEnumerable<string> Expected(string owner) => Enumerable.Range(2, Contents.Writes - 1).Select(number => $"{Contents.KeyOf(number)} = {owner} {number}");

    private static IEnumerable<string> TextOf(IEnumerable<KvItem> entries) => entries.Select(entry => $"{entry.Key} = {TextOf(entry.Value)}");

    private static string TextOf(ReadOnlyMemory<byte>? bytes) => Encoding.UTF8.GetString(bytes.GetValueOrDefault().Span);
}
