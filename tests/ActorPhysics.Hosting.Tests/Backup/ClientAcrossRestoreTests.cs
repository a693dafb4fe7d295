using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Tests.Nodes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Backup;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ClientAcrossRestoreTests : IAsyncLifetime
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 20).Select(key => $"key {key}")];

    private readonly TestCluster _cluster = new(nodes: 1, "config { group = 1, report-interval = 20 ms }, groups = [ { id = 1, name = config, machine = config, members = [1] } ]");
    private KvSpaceClient _space = null!;

    public async Task InitializeAsync()
    {
        await _cluster.StartAsync();
        ActorPhysicsClient client = await _cluster.ConnectAsync();
        var settings = new SpaceSettings { Name = "s", Specification = "kv", Replicas = 1, InitialShards = 2 };
        await TestCluster.UntilAsync(async () => (await new ControlClient(client).CreateSpaceAsync(settings)).IsSo);
        _space = new KvSpaceClient(client, "s");
        await Task.WhenAll(Keys.Select(key => _space.PutAsync(key, "value"u8.ToArray()).AsTask()));
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(3, 2)]
    [InlineData(1, 2)]
    [InlineData(3, 1)]
    public async Task A_client_follows_a_shard_map_that_went_back_with_copied_folders(int lostShards, int laterShards)
    {
        string folder = _cluster.FolderOf(1);
        await _cluster.KillAsync(1);
        RestoredNodeTests.Copy(folder, folder + "-copy");
        await StartAndReshardAsync(lostShards);
        await _space.RangeAsync();
        await ReadAllAsync();

        await _cluster.KillAsync(1);
        Directory.Delete(folder, recursive: true);
        Directory.Move(folder + "-copy", folder);
        await StartAndReshardAsync(laterShards);

        await ReadAllAsync();
        Assert.Equal(Keys.Length, (await _space.RangeAsync()).Items.Length);
    }

    [Fact]
    public async Task A_client_is_told_when_another_cluster_took_over_the_addresses()
    {
        await _cluster.KillAsync(1);
        Directory.Delete(_cluster.FolderOf(1), recursive: true);
        await _cluster.StartEditedAsync(1, "cluster.id = restored-1");

        await TestCluster.UntilAsync(async () =>
        {
            RequestException failure = await Assert.ThrowsAnyAsync<RequestException>(() => _space.GetAsync(Keys[0], timeout: TimeSpan.FromMilliseconds(200)).AsTask());
            return failure.Message.Contains("restored from a backup, its data went back", StringComparison.Ordinal);
        });
    }

    private async Task StartAndReshardAsync(int shards)
    {
        await _cluster.StartAsync(1);
        var control = new ControlClient(await _cluster.ConnectAsync());
        Assert.True((await (shards > 2 ? control.SplitIntoAsync("s", shards) : control.MergeIntoAsync("s", shards))).IsSo);
    }

    private async Task ReadAllAsync() =>
        Assert.All(await Task.WhenAll(Keys.Select(key => _space.GetAsync(key).AsTask())), reply => Assert.Equal("value"u8.ToArray(), reply.Result.Value?.ToArray()));
}
