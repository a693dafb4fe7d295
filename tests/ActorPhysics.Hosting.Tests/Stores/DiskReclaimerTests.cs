using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.StateMachines;

namespace ActorPhysics.Hosting.Tests.Stores;

public sealed class DiskReclaimerTests : IDisposable
{
    private const int Mebibyte = 1024 * 1024;

    private readonly DiskReplica _replica = new();
    private readonly DiskReclaimer _reclaimer = new();
    private MonotonicTime _now;

    public DiskReclaimerTests()
    {
        byte[] value = new byte[5 * Mebibyte];
        new Random(1).NextBytes(value);
        _replica.Store.Put("large"u8, value);
        _replica.Save(1);
    }

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task A_deleted_value_leaves_the_files_once_no_fork_reads_it()
    {
        StateStore fork = _replica.Store.Fork();
        Shrink();
        StateHash shrunk = _replica.State.ComputeHash();

        await RewriteAsync(checkpoint: 3);
        Assert.True(fork.TryGet("large"u8, out _));
        fork.Release();
        await RewriteAsync(checkpoint: 4);

        Assert.InRange(_replica.Database.FileBytes, 1, Mebibyte);
        Assert.False(Review() || _reclaimer.IsActive);
        _replica.Restore(4);
        Assert.Equal(shrunk, _replica.State.ComputeHash());
    }

    [Fact]
    public async Task A_snapshot_does_not_pin_a_value_that_was_deleted_before_it()
    {
        _replica.Store.Delete("large"u8);

        using ReplicatedStateCapture capture = _replica.State.CaptureSnapshot(default);
        await _replica.Database.RewriteAsync();
        _replica.Save(2);

        Assert.InRange(_replica.Database.FileBytes, 0, Mebibyte);
    }

    [Fact]
    public async Task A_deleted_key_that_was_the_last_of_a_file_leaves_the_manifest_too()
    {
        _replica.Store.Put("zelda@example.com"u8, []);
        _replica.Save(2);
        _replica.Store.Delete("zelda@example.com"u8);
        _replica.Save(3);

        await _replica.Database.RewriteAsync();
        _replica.Store.Put("clock"u8, []);
        _replica.Save(4);

        _replica.Snapshots.KeepNewest(DiskReplica.Group, DiskReplica.NameOf(4).Replica, count: 1);
        string kept = _replica.Node.FolderOf(DiskReplica.Group, DiskReplica.NameOf(4).Replica);
        string manifest = Assert.Single(Directory.GetFiles(kept, "MANIFEST*", SearchOption.AllDirectories));
        Assert.DoesNotContain("zelda", await File.ReadAllTextAsync(manifest));
    }

    [Fact]
    public void A_rewrite_waits_for_room()
    {
        Shrink();

        Review(roomBytes: 1024);

        Assert.True(_reclaimer is { IsActive: true, Rewrite: null });
    }

    [Fact]
    public async Task A_store_closes_during_a_rewrite_and_before_one()
    {
        Task during = _replica.Database.RewriteAsync();

        _replica.Database.Dispose();

        Assert.Null(await Record.ExceptionAsync(() => Task.WhenAll(during, _replica.Database.RewriteAsync())));
    }

    /// <summary>One deletion among many writes, which RocksDB overlooks.</summary>
    private void Shrink()
    {
        _replica.Fill(100, seed: 1);
        _replica.Store.Delete("large"u8);
        _replica.Save(2);
        _reclaimer.OnShrunk(_now);
    }

    private bool Review(long roomBytes = long.MaxValue) => _reclaimer.Review(_replica.Database, roomBytes, _now += TimeSpan.FromMinutes(1));

    private async Task RewriteAsync(ulong checkpoint)
    {
        Assert.False(Review());
        await _reclaimer.Rewrite!;
        Assert.True(Review());
        _replica.Save(checkpoint);
    }
}
