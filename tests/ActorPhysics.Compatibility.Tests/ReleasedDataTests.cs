using System.IO.Compression;
using System.Text;
using System.Text.Json;
using ActorPhysics.Compatibility.Tests.Scenario;
using ActorPhysics.Receivers;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Opens what earlier releases wrote.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReleasedDataTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-released-").FullName;

    public static IEnumerable<object[]> DataSets => Release.Combine(["0.1.0", Release.Latest], DataSet.All.Select(set => set.Name));

    [Theory]
    [MemberData(nameof(DataSets))]
    public async Task A_cluster_keeps_its_state_sessions_and_owed_effects_and_takes_new_writes(string version, string name)
    {
        DataSet set = DataSet.All.Single(each => each.Name == name);
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{set.Name}.zip"), _folder);
        Manifest manifest = JsonSerializer.Deserialize<Manifest>(await File.ReadAllTextAsync(Path.Combine(_folder, Manifest.FileName)))!;
        await using (Cluster cluster = set.ClusterIn(_folder))
        {
            await cluster.StartAsync();
            Assert.Equal(2145, await cluster.BalanceAsync("b"));
            Assert.True(cluster.RestoredSnapshot);

            // Repeated commands get their stored results and are not applied again.
            Assert.Equal(7, await cluster.DepositAsync(manifest.FirstSession, 1, Workload.First));
            Assert.Equal(18, await cluster.DepositAsync(manifest.LastSession, 1, Workload.Last));
            Assert.Equal(118, await cluster.DepositAsync(manifest.LastSession, 2, new Deposit("a", 100)));

            await cluster.WaitForNoticesAsync(2);
            Assert.Equal(manifest.Notices, new SortedDictionary<string, string>(cluster.Notices, StringComparer.Ordinal));
            if (set.HasSpace)
            {
                await CheckSpaceAsync(cluster);
            }
        }

        // Whatever the first start added to the old data must open too.
        await using Cluster restarted = set.ClusterIn(_folder);
        await restarted.StartAsync();
        Assert.Equal((118, 2145), (await restarted.BalanceAsync("a"), await restarted.BalanceAsync("b")));
    }

    [Theory]
    [InlineData("write-ahead")]
    [InlineData("akka")]
    public async Task Data_without_stored_founders_is_not_adopted_by_other_founders(string store)
    {
        var set = new DataSet(store, Nodes: 3);
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf("0.1.0", $"{set.Name}.zip"), _folder);
        await using (Cluster shrunk = (set with { Nodes = 1 }).ClusterIn(_folder))
        {
            Exception refusal = await Assert.ThrowsAnyAsync<Exception>(shrunk.StartAsync);
            Assert.Contains("founded with { members = [1, 2, 3],", refusal.Message, StringComparison.Ordinal);
        }

        await using Cluster cluster = set.ClusterIn(_folder);
        await cluster.StartAsync();
        Assert.Equal(2145, await cluster.BalanceAsync("b"));
    }

    [Fact]
    public async Task An_Akka_node_does_not_start_an_empty_write_ahead_log_beside_its_released_database()
    {
        var set = new DataSet("akka", Nodes: 3);
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf("0.1.0", $"{set.Name}.zip"), _folder);
        await using var cluster = new AkkaCluster(set, _folder, "actorphysics.persistence.journal = \"actorphysics.wal\"");

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(cluster.StartAsync);

        Assert.Contains("is in the SQLite database", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(_folder, "*-log"));
    }

    [Theory]
    [MemberData(nameof(Release.All), MemberType = typeof(Release))]
    public async Task A_receiver_keeps_its_receipts_and_its_fence(string version)
    {
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, "receipts.zip"), _folder);
        Task<Receipt> ReceiveAsync(IncomingEffect effect) => Receipts.ReceiveAsync(_folder, effect, EffectAnswer.Done);

        Receipt stale = await ReceiveAsync(Receipts.Payout with { Key = "payout-2", Token = Receipts.TokenOf(epoch: 4) });
        Receipt repeated = await ReceiveAsync(Receipts.Payout);
        Receipt altered = await ReceiveAsync(Receipts.Payout with { Body = "pay 13"u8.ToArray() });
        Receipt next = await ReceiveAsync(Receipts.Payout with { Key = "payout-2" });

        Assert.Equal(
            (ReceiptVerdict.Fenced, ReceiptVerdict.Repeated, ReceiptVerdict.KeyReused, ReceiptVerdict.CarriedOut),
            (stale.Verdict, repeated.Verdict, altered.Verdict, next.Verdict));
        Assert.Equal((201, "text/plain", "paid"), (repeated.Answer!.Status, repeated.Answer.ContentType, Encoding.UTF8.GetString(repeated.Answer.Body.Span)));
    }

    public void Dispose()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }

    private static async Task CheckSpaceAsync(Cluster cluster)
    {
        async Task<string> ReadAsync(string key)
        {
            ReadOnlyMemory<byte> answer = await cluster.Transactions.Begin().ReadAsync(Workload.Space, Encoding.UTF8.GetBytes(key), KvQueries.Get(key));
            return Encoding.UTF8.GetString(KvResult.Read(answer.Span)!.Value.GetValueOrDefault().Span);
        }

        await Workload.StockAsync(cluster, "new-item", 1000);
        Assert.Equal("1465", await ReadAsync("total"));
        for (int item = 1; item <= Workload.Items; item++)
        {
            Assert.Equal($"{item}", await ReadAsync($"item-{item}"));
        }
    }
}
