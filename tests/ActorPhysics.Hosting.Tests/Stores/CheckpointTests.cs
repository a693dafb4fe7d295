using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Hosting.Tests.Stores;

public sealed class CheckpointTests : IDisposable
{
    private readonly DiskReplica _replica = new();

    public void Dispose() => _replica.Dispose();

    [Theory]
    [InlineData(200)]
    [InlineData(6000)]
    public void A_checkpoint_has_the_state_of_its_capture_however_much_is_written_meanwhile(int laterKeys)
    {
        _replica.Fill(300, seed: 1);
        StateHash captured = _replica.State.ComputeHash();

        _replica.Save(1, meanwhile: () => _replica.Fill(laterKeys, seed: 2));
        Assert.NotEqual(captured, _replica.State.ComputeHash());
        _replica.Restore(1);

        Assert.Equal((captured, 300 * 1028L), (_replica.State.ComputeHash(), _replica.Store.SizeBytes));
    }

    [Fact]
    public void A_snapshot_after_a_restart_and_a_small_change_adds_little()
    {
        _replica.Fill(2000, seed: 1);
        _replica.Save(1);
        _replica.Restore(1);
        _replica.Fill(1, seed: 2);
        _replica.Save(2);

        using CheckpointReader first = _replica.Open(1), second = _replica.Open(2);
        Assert.InRange(second.Checkpoint.Manifest.Files.Except(first.Checkpoint.Manifest.Files).Sum(file => file.LengthBytes), 1024, 50_000);
    }

    [Fact]
    public void An_interrupted_transfer_skips_the_files_that_arrived_and_outlives_its_snapshot()
    {
        using var follower = new DiskReplica();
        _replica.Fill(1000, seed: 1);
        _replica.Save(1);
        using CheckpointReader source = _replica.Open(1);
        using (ISnapshotWriter interrupted = follower.Snapshots.Create(source.Name, source.Header))
        {
            Send(source, interrupted, source.LengthBytes - 10);
            Assert.Throws<InvalidDataException>(() => interrupted.Complete());
        }

        _replica.Save(2);
        _replica.Snapshots.KeepNewest(source.Name.Group, source.Name.Replica, 1);
        Assert.False(Directory.Exists(source.Checkpoint.Folder));
        using ISnapshotWriter resumed = follower.Snapshots.Create(source.Name, source.Header);

        Assert.InRange(Send(source, resumed, source.LengthBytes), 1, 50_000);
        Assert.Equal(source.Checksum, resumed.Complete());
        follower.Restore(1);
        Assert.Equal(_replica.State.ComputeHash(), follower.State.ComputeHash());
    }

    [Fact]
    public void A_file_that_changes_on_its_way_is_refused()
    {
        using var follower = new DiskReplica();
        _replica.Fill(100, seed: 1);
        _replica.Save(1);
        using CheckpointReader source = _replica.Open(1);
        using ISnapshotWriter target = follower.Snapshots.Create(source.Name, source.Header);

        Send(source, target, source.LengthBytes / 2);
        target.Write("not what was sent"u8);

        Assert.Throws<InvalidDataException>(() => Send(source, target, source.LengthBytes));
    }

    [Fact]
    public void A_damaged_block_fails_the_state_and_the_next_start_refuses_the_snapshot()
    {
        SaveAndDamage();
        _replica.Restore(1);

        Assert.Equal("StoreUsable", Assert.Throws<InvariantViolationException>(() => _replica.State.ComputeHash()).Invariant);

        Assert.Throws<InvariantViolationException>(() => _replica.Save(2));
        Assert.Contains("damaged", Assert.Single(_replica.Snapshots.OpenToRestore(DiskReplica.NameOf(1)).Notices).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_damaged_file_is_neither_sent_nor_taken_into_the_next_snapshot()
    {
        SaveAndDamage();
        using CheckpointReader source = _replica.Open(1);
        using var content = new SnapshotInput(source);

        Assert.Throws<InvalidDataException>(() => content.CopyTo(Stream.Null));
        Assert.Throws<InvariantViolationException>(() => _replica.Save(2));
    }

    [Fact]
    public void A_missing_folder_is_repaired_only_with_consent()
    {
        _replica.Save(1);
        SnapshotName name = DiskReplica.NameOf(1);
        _replica.Node.Delete(new JournalStreamId(name.Group, name.Replica));

        Assert.Contains("store.dir", Assert.Throws<UnrecoverableReplicaException>(() => _replica.Open(1)).Message, StringComparison.Ordinal);

        File.WriteAllText(Path.Combine(_replica.Node.Folder, "repair"), "");
        Assert.Null(_replica.Snapshots.OpenToRestore(name).Reader);
    }

    [Fact]
    public void A_range_in_transit_goes_on_from_a_checkpoint()
    {
        byte[] bytes = new byte[300_000];
        new Random(1).NextBytes(bytes);
        var expected = new ParcelBytes();
        expected.Append(bytes);
        new StoredParcel(_replica.Database.Incoming).Append(bytes.AsSpan(0, 1000));
        _replica.Save(1);
        _replica.Restore(1);

        var parcel = new StoredParcel(_replica.Database.Incoming);
        parcel.Append(bytes.AsSpan(1000));

        Assert.Equal(expected.Seal, parcel.Seal);
        Assert.All((int[])[0, 999, 1000, 299_999, 300_000], offset => Assert.Equal(bytes.Skip(offset).Take(5000), parcel.Slice(offset, 5000).ToArray()));
        Assert.False(_replica.Store.Scan(default).MoveNext());
    }

    [Theory]
    [InlineData("../outside")]
    [InlineData("a/b")]
    [InlineData("")]
    public void A_manifest_names_only_files_of_its_own_folder(string name) => Assert.Throws<InvalidDataException>(() =>
        CheckpointManifest.Decode(new CheckpointManifest(Guid.Empty, [default, default, default], [new CheckpointFile(name, 1, 1)]).Encode()));

    /// <summary>Returns how many bytes it had to send.</summary>
    private static long Send(CheckpointReader source, ISnapshotWriter target, long through)
    {
        byte[] chunk = new byte[7001];
        long sent = 0;
        while (target.LengthBytes < through)
        {
            int read = source.Read(target.LengthBytes, chunk.AsSpan(0, (int)Math.Min(chunk.Length, through - target.LengthBytes)));
            target.Write(chunk.AsSpan(0, read));
            sent += read;
        }

        return sent;
    }

    private void SaveAndDamage()
    {
        _replica.Fill(500, seed: 1);
        _replica.Save(1);
        using CheckpointReader reader = _replica.Open(1);
        string largest = reader.Checkpoint.PathOf(reader.Checkpoint.Manifest.Files.MaxBy(file => file.LengthBytes).Name);
        using var damaged = new FileStream(largest, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        damaged.Position = damaged.Length / 2;
        damaged.Write("rot"u8);
    }
}
