using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.StateMachines;

/// <summary>A state of which most is still in the snapshot that it was restored from.</summary>
public sealed class StateInSnapshotTests
{
    private static readonly GroupId Group = new(7);
    private static readonly StateMachineDefinition Kv = FindKv();

    [Theory]
    [InlineData(10, 20)]
    [InlineData(3_000, 1_000)]
    [InlineData(300, 10_000)]
    [InlineData(60, 200_000)]
    [Trait("Pitfall", "21")]
    public void It_goes_on_exactly_like_the_one_that_was_captured(int keys, int mostValueBytes)
    {
        var random = new Random(keys);
        ReplicatedState original = Filled(random, keys, mostValueBytes);
        ReplicatedState restored = Restored(new HeldSnapshot(BytesOf(original)));

        for (int change = 0; change < 50; change++)
        {
            byte[] command = random.Next(3) == 0 ? KvCommands.Delete(NameOf(random.Next(keys))) : KvCommands.Put(NameOf(random.Next(2 * keys)), Value(random, 100));
            Apply(original, command);
            Apply(restored, command);
        }

        Assert.Equal(original.ComputeHash(), restored.ComputeHash());
        Assert.Equal(original.Digest, restored.Digest);
        Assert.Equal(Restored(new HeldSnapshot(BytesOf(original))).SizeBytes, restored.SizeBytes);
        Assert.Equal(original.SizeBytes, restored.SizeBytes);
    }

    [Fact]
    public void It_lets_go_of_the_snapshot_when_most_keys_are_deleted()
    {
        ReplicatedState original = Filled(new Random(5), 3_000, 1_000);
        var snapshot = new HeldSnapshot(BytesOf(original));
        ReplicatedState restored = Restored(snapshot);
        for (int key = 0; key < 2_000; key++)
        {
            Apply(original, KvCommands.Delete(NameOf(key)));
            Apply(restored, KvCommands.Delete(NameOf(key)));
        }

        snapshot.IsGone = true;

        Assert.Equal(original.ComputeHash(), restored.ComputeHash());
    }

    [Fact]
    [Trait("Pitfall", "M14")]
    public void What_the_medium_loses_later_is_never_taken_for_the_state()
    {
        ReplicatedState original = Filled(new Random(5), 3_000, 1_000);
        var snapshot = new HeldSnapshot(BytesOf(original));
        ReplicatedState restored = Restored(snapshot);
        snapshot.Content.AsSpan(snapshot.Content.Length / 2).Clear();

        Assert.Equal(QueryOutcome.Answered, Get(restored, NameOf(0)));
        Assert.Throws<InvariantViolationException>(() => Get(restored, NameOf(2_500)));
        snapshot.IsGone = true;
        Assert.Throws<InvariantViolationException>(() => Apply(restored, KvCommands.Delete(NameOf(1_000))));
        Assert.Throws<InvariantViolationException>(() => Get(restored, NameOf(0)));
    }

    private static StateMachineDefinition FindKv()
    {
        Assert.True(StateMachineRegistry.WithBuiltIns().TryGet("kv", out StateMachineDefinition? kv));
        return kv;
    }

    private static ReplicatedState Filled(Random random, int keys, int mostValueBytes)
    {
        var state = new ReplicatedState(Kv, Group, SessionLimits.Default);
        for (int key = 0; key < keys; key++)
        {
            Apply(state, KvCommands.Put(NameOf(key), Value(random, mostValueBytes)));
        }

        return state;
    }

    private static byte[] BytesOf(ReplicatedState state)
    {
        using ReplicatedStateCapture capture = state.Capture(default);
        using var bytes = new MemoryStream();
        capture.WriteTo(bytes);
        return bytes.ToArray();
    }

    private static ReplicatedState Restored(HeldSnapshot snapshot)
    {
        using var input = new SnapshotInput(snapshot);
        return ReplicatedState.Restore(Kv, input, out _);
    }

    private static void Apply(ReplicatedState state, byte[] command)
    {
        var writer = new CommandBatchWriter();
        writer.Add(new CommandView { Payload = command });
        using var batch = new AppliedBatch();
        LogIndex index = state.Applied.Index.Next;
        state.ApplyCommands(new Coordinate(Group, ConfigEpoch.Founding, new LeaderEpoch(1), index), new LogTime(index.Value), writer.WrittenSpan, batch);
    }

    private static QueryOutcome Get(ReplicatedState state, string key)
    {
        using var answer = new PooledBuffer();
        return state.Query(KvCommands.Get(key), null, answer);
    }

    private static string NameOf(int number) => $"{number:D6}";

    private static byte[] Value(Random random, int mostBytes)
    {
        var value = new byte[random.Next(mostBytes + 1)];
        random.NextBytes(value);
        return value;
    }

    /// <summary>A snapshot whose content can be lost after it was read.</summary>
    private sealed class HeldSnapshot(byte[] content) : ISnapshotReader, ISnapshotContent
    {
        public byte[] Content => content;
        public bool IsGone { get; set; }
        public SnapshotName Name => default;
        public ReadOnlyMemory<byte> Header => default;
        public long LengthBytes => content.Length;
        public SnapshotChecksum Checksum => default;

        public ISnapshotContent Keep() => this;

        public int Read(long offsetBytes, Span<byte> destination)
        {
            int read = Math.Min(destination.Length, content.Length - (int)offsetBytes);
            content.AsSpan((int)offsetBytes, read).CopyTo(destination);
            return read;
        }

        void ISnapshotContent.Read(long offsetBytes, Span<byte> destination)
        {
            if (IsGone)
            {
                throw new IOException("the medium is gone");
            }

            Assert.Equal(destination.Length, Read(offsetBytes, destination));
        }

        public void Dispose()
        {
        }
    }
}
