using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class SnapshotDeskTests
{
    private const int Mebibyte = 1024 * 1024;

    private readonly ReplicaWorld _world = new(voters: 1);
    private readonly StateMachineDefinition _kv =
        StateMachineRegistry.WithBuiltIns().TryGet("kv", out StateMachineDefinition? kv) ? kv : throw new InvalidOperationException();

    private readonly CountingStore _store = new();
    private readonly CountingWorker _worker = new();
    private readonly SnapshotDesk _desk;

    public SnapshotDeskTests()
    {
        var stream = new JournalStreamId(_world.Configuration.Group, new ReplicaId(1));
        _desk = new SnapshotDesk(_world.Actor, _store, _worker, _world.Loop, _kv, stream, kept: 2, _world);
    }

    [Fact]
    public void Who_saves_a_snapshot_rests_all_the_time_until_it_is_waited_for()
    {
        ReplicatedState state = Filled(_kv, _world.Configuration.Group, mebibytes: 6);
        var order = new CaptureSnapshot(new LogPosition(new LeaderEpoch(1), state.Applied.Index), _world.Configuration);

        _desk.Save(state.Capture(default), order);
        Assert.InRange(_worker.Rests, 12, 24);

        int restsOfOne = _worker.Rests;
        _worker.AfterRest = _desk.Hasten;
        _desk.Save(state.Capture(default), order);
        Assert.Equal(restsOfOne + 1, _worker.Rests);

        _worker.AfterRest = () => { };
        _desk.Save(state.Capture(default), order);
        Assert.Equal(restsOfOne + 1 + restsOfOne, _worker.Rests);
        Assert.Empty(_worker.Faults);
    }

    [Fact]
    public void Who_saves_goes_on_at_once_for_a_member_that_waits_and_not_for_old_snapshots_that_are_to_go()
    {
        var position = new LogPosition(new LeaderEpoch(1), new LogIndex(9));
        _desk.Discard(new DiscardSnapshots(position));
        Assert.True(_worker.Last!.CanWait);
        _desk.Read(new ReadSnapshotChunk(new ReplicaId(2), SnapshotDesk.Describe(position, _world.Configuration, lengthBytes: 3, default), 0, 3));
        Assert.False(_worker.Last.CanWait);
    }

    [Fact]
    [Trait("Pitfall", "M14")]
    public void Nobody_is_sent_the_bytes_of_another_snapshot_of_the_same_position()
    {
        var position = new LogPosition(new LeaderEpoch(1), new LogIndex(9));
        _desk.Read(new ReadSnapshotChunk(new ReplicaId(2), SnapshotDesk.Describe(position, _world.Configuration, lengthBytes: 2, default), 0, 2));
        Assert.Equal(0, _store.Reads);

        _desk.Read(new ReadSnapshotChunk(new ReplicaId(2), SnapshotDesk.Describe(position, _world.Configuration, lengthBytes: 3, default), 0, 3));
        Assert.Equal((1, 1), (_store.Opened, _store.Reads));
    }

    [Theory]
    [Trait("Pitfall", "M14")]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public void A_snapshot_that_could_not_be_read_is_tried_again_when_it_was_written_anew_or_could_not_be(bool isFull, int opened)
    {
        ReplicatedState state = Filled(_kv, _world.Configuration.Group, mebibytes: 0);
        var position = new LogPosition(new LeaderEpoch(1), new LogIndex(9));
        SnapshotDescription snapshot = SnapshotDesk.Describe(position, _world.Configuration, lengthBytes: 3, default);
        var order = new ReadSnapshotChunk(new ReplicaId(2), snapshot, 0, 3);
        _store.Faults.Enqueue(new InvalidDataException("a chunk fails its checksum"));

        _desk.Read(order);
        _desk.Read(order);
        Assert.Equal(1, _store.Opened);

        _store.IsFull = isFull;
        _desk.Save(state.Capture(default), new CaptureSnapshot(position, _world.Configuration));
        _desk.Read(order);
        _desk.Read(order);
        Assert.Equal((opened, 3), (_store.Opened, _store.Reads));
    }

    [Fact]
    public void A_snapshot_of_an_earlier_release_is_not_replaced_while_a_member_of_it_is_unread()
    {
        var world = new ReplicaWorld(voters: 1, unread: "Account has no member for 'cents'.");
        var desk = new SnapshotDesk(world.Actor, _store, _worker, world.Loop, _kv, new JournalStreamId(world.Configuration.Group, new ReplicaId(1)), kept: 2, world);

        desk.Save(world.Actor.CaptureState(), new CaptureSnapshot(new LogPosition(new LeaderEpoch(1), new LogIndex(9)), world.Configuration));

        Assert.EndsWith("are kept. Account has no member for 'cents'.", Assert.IsType<UnrestorableStateException>(Assert.Single(_worker.Faults)).Message, StringComparison.Ordinal);
    }

    private static ReplicatedState Filled(StateMachineDefinition kv, GroupId group, int mebibytes)
    {
        var state = new ReplicatedState(kv, group, SessionLimits.Default);
        var value = new byte[Mebibyte / 8];
        using var batch = new AppliedBatch();
        for (ulong index = 1; index <= (ulong)mebibytes * 8; index++)
        {
            var writer = new CommandBatchWriter();
            writer.Add(new CommandView { Payload = KvCommands.Put($"{index}", value) });
            state.ApplyCommands(new Coordinate(group, ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(index)), new LogTime(index), writer.WrittenSpan, batch);
        }

        return state;
    }

    private sealed class CountingWorker : IBackgroundWorker
    {
        public int Rests { get; private set; }
        public IBackgroundJob? Last { get; private set; }
        public List<Exception> Faults { get; } = [];
        public Action AfterRest { get; set; } = () => { };

        public void Start(IBackgroundJob job, IEventLoop home)
        {
            Last = job;
            if (Record.Exception(job.Run) is { } fault)
            {
                Faults.Add(fault);
                job.Failed(fault);
            }
        }

        public void Rest()
        {
            Rests++;
            AfterRest();
        }
    }

    private sealed class CountingStore : ISnapshotStore
    {
        public long LengthBytes { get; private set; }
        public bool IsFull { get; set; }
        public int Opened { get; private set; }
        public int Reads { get; private set; }

        /// <summary>What the next attempts to read meet.</summary>
        public Queue<Exception> Faults { get; } = new();

        public ISnapshotWriter Create(SnapshotName name, ReadOnlyMemory<byte> header)
        {
            LengthBytes = 0;
            return IsFull ? throw new IOException("no space is left") : new Writer(this, name);
        }

        public ISnapshotWriter Resume(SnapshotName name, ReadOnlyMemory<byte> header) => throw new NotSupportedException();

        public SnapshotOpening Open(SnapshotName name)
        {
            Opened++;
            return new SnapshotOpening(new Reader(this, name), []);
        }

        public IReadOnlyList<SnapshotName> List(GroupId group, ReplicaId replica) => [];
        public IReadOnlyList<SnapshotName> ListUnfinished(GroupId group, ReplicaId replica) => [];
        public void Delete(SnapshotName name) => throw new NotSupportedException();
        public IReadOnlyList<SnapshotName> KeepNewest(GroupId group, ReplicaId replica, int count) => [];

        private sealed class Reader(CountingStore store, SnapshotName name) : ISnapshotReader
        {
            public SnapshotName Name => name;
            public ReadOnlyMemory<byte> Header => default;
            public long LengthBytes => 3;
            public SnapshotChecksum Checksum => default;

            public int Read(long offsetBytes, Span<byte> destination)
            {
                store.Reads++;
                return store.Faults.TryDequeue(out Exception? fault) ? throw fault : destination.Length;
            }

            public void Dispose()
            {
            }
        }

        private sealed class Writer(CountingStore store, SnapshotName name) : ISnapshotWriter
        {
            public SnapshotName Name => name;
            public long LengthBytes => store.LengthBytes;
            public void Write(ReadOnlySpan<byte> content) => store.LengthBytes += content.Length;
            public SnapshotChecksum Complete() => default;

            public void Flush()
            {
            }

            public void Dispose()
            {
            }
        }
    }
}
