using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Stores;

public sealed class WriteStallTests : IDisposable
{
    private const int Keys = 3000;

    private readonly DiskReplica _replica = new();
    private readonly StateStore _model = new();

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task Changes_and_a_capture_do_not_wait_for_a_stalled_database_and_the_checkpoint_is_exact()
    {
        ReplicatedStateCapture capture;
        StateStore captured;
        using (new WriteStall(_replica.Database))
        {
            await WithoutBlocking(() => Change(seed: 1));
            Assert.InRange(_replica.Store.WaitingBytes, 2 * _replica.Node.Ports.BatchBytes, long.MaxValue);
            capture = await WithoutBlocking(() => _replica.State.CaptureSnapshot(default));
            captured = _model.Fork();
            Assert.Equal(await WithoutBlocking(() => Change(seed: 2)), _replica.Store.Count);
        }

        using (capture)
        {
            using ISnapshotWriter writer = _replica.Snapshots.Create(DiskReplica.NameOf(1), default);
            capture.SaveTo(writer);
            writer.Complete();
        }

        _replica.Database.WriteChanges();
        AssertHolds(_model);
        _replica.Restore(1);
        AssertHolds(captured);
    }

    [Fact]
    public async Task One_step_that_changes_more_than_may_wait_in_memory_waits_for_the_database()
    {
        const int Mebibyte = 1024 * 1024;
        const int Values = 36;
        long mostWaitingBytes = (_replica.Node.LogBytesPerSnapshot / 2) + (32 * Mebibyte);
        Task<long> peakBytes;
        using (new WriteStall(_replica.Database))
        {
            await WithoutBlocking(() => Change(seed: 1));

            // Added keys wait under a bound of their own, until this puts them among the other changes.
            _replica.Database.WriteChanges();
            peakBytes = Task.Run(() => Enumerable.Range(0, Values).Max(WaitingBytesAfterPut));
            await Eventually.HoldsAsync(() => Task.FromResult(peakBytes.IsCompleted || _replica.Store.WaitingBytes >= mostWaitingBytes));
        }

        Assert.InRange(await peakBytes, mostWaitingBytes - (2 * Mebibyte), mostWaitingBytes);
        Assert.Equal(_model.Count + Values, _replica.Store.Count);

        long WaitingBytesAfterPut(int key)
        {
            _replica.Store.Put([(byte)key], new byte[Mebibyte]);
            return _replica.Store.WaitingBytes;
        }
    }

    private static Task<T> WithoutBlocking<T>(Func<T> work) => Task.Run(work).WaitAsync(Eventually.Patience / 4);

    private static byte[] BytesOf(StateStore store)
    {
        using var bytes = new MemoryStream();
        using IStateCapture capture = store.Capture();
        capture.WriteTo(bytes);
        return bytes.ToArray();
    }

    private void AssertHolds(StateStore expected) => Assert.True(BytesOf(expected).AsSpan().SequenceEqual(BytesOf(_replica.Store)));

    /// <returns>How many keys there should be.</returns>
    private long Change(int seed)
    {
        byte[] value = new byte[1024];
        foreach (StateStore store in (StateStore[])[_model, _replica.Store])
        {
            var random = new Random(seed);
            for (long step = 0; step < Keys; step++)
            {
                random.NextBytes(value);
                store.Add(BitConverter.GetBytes((seed * Keys) + step), value.AsSpan(0, 500));
                store.Put(BitConverter.GetBytes(random.Next(Keys)), value);
                store.Delete(BitConverter.GetBytes(random.Next(4 * Keys)));
            }
        }

        return _model.Count;
    }
}
