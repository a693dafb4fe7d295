using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>What a replica makes of its disk before it lives.</summary>
public sealed class ReplicaRecoveryTests
{
    private static readonly ReplicaId Self = new(3);
    private static readonly LogPosition At = new(new LeaderEpoch(2), new LogIndex(40));

    [Fact]
    [Trait("Seed", "2.7")]
    public void A_witness_that_was_removed_starts_from_the_bare_snapshot_that_it_recorded_on_its_way_out()
    {
        RecoveredState recovered = Recover(Configuration(new ConfigEpoch(3), witness: false));

        Assert.True(recovered.State.IsLogOnly);
        Assert.Equal(At.Index, recovered.State.Applied.Index);
        Assert.Equal(At, recovered.Replica.Log.Tail);
        Assert.Empty(recovered.Notices);
    }

    [Fact]
    [Trait("Pitfall", "M14")]
    public void A_voter_whose_snapshot_has_no_body_does_not_take_it_for_a_state()
    {
        RecoveredState recovered = Recover(Configuration(new ConfigEpoch(3), witness: false, voters: 3));

        Assert.Contains(recovered.Notices, notice => notice.Contains("it has no body", StringComparison.Ordinal));
        Assert.Equal(LogIndex.Zero, recovered.State.Applied.Index);
        Assert.NotNull(recovered.Replica.Damage);
    }

    [Fact]
    [Trait("Pitfall", "M14")]
    public void A_snapshot_that_turns_out_to_be_damaged_while_it_is_read_gives_way_to_an_older_one()
    {
        RecoveredState recovered = Recover(new FailingSnapshots(isDamaged: true));

        Assert.Contains(recovered.Notices, notice => notice.Contains("torn", StringComparison.Ordinal));
        Assert.Equal(FailingSnapshots.Older.Index, recovered.State.Applied.Index);
        Assert.Null(recovered.Replica.Damage);
    }

    [Fact]
    public void A_sound_snapshot_that_this_program_cannot_read_is_not_given_up()
    {
        InvalidDataException refusal = Assert.Throws<InvalidDataException>(() => Recover(new FailingSnapshots(isDamaged: false)));
        Assert.Contains("no snapshot of a replicated state", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>The replica's log is whole, so it can start from any snapshot.</summary>
    private static RecoveredState Recover(FailingSnapshots snapshots)
    {
        GroupConfiguration founding = Configuration(ConfigEpoch.Founding, witness: false, voters: 3);
        HistoryEvent[] records =
        [
            new EpochPromised(At.Epoch, ReplicaId.None, default),
            new EntriesAppended([.. Enumerable.Range(1, (int)At.Index.Value).Select(index => new CommandEntry(new LogPosition(At.Epoch, new LogIndex((ulong)index)), new byte[4], 1, default))]),
            new SnapshotSaved(SnapshotDesk.Describe(At, founding, lengthBytes: 10, default), SnapshotPlacement.Captured),
        ];
        return ReplicaRecovery.Recover(Settings(), founding, new WrittenJournal(records), snapshots, ranBefore: true);
    }

    private static ReplicaSettings Settings()
    {
        Assert.True(StateMachineRegistry.WithBuiltIns().TryGet("kv", out StateMachineDefinition? kv));
        return new ReplicaSettings(Self, kv, SessionLimits.Default, new LineOptions(), IntakeBounds.Default, KeptSnapshots: 2);
    }

    private static RecoveredState Recover(GroupConfiguration atSnapshot)
    {
        SnapshotDescription bare = SnapshotDesk.Describe(At, atSnapshot, lengthBytes: 0, default);
        HistoryEvent[] records = [new EpochPromised(At.Epoch, ReplicaId.None, default), new SnapshotSaved(bare, SnapshotPlacement.ReplacesLog)];
        GroupConfiguration founding = Configuration(ConfigEpoch.Founding, witness: true);
        return ReplicaRecovery.Recover(Settings(), founding, new WrittenJournal(records), new OneSnapshot(new BareReader(bare)), ranBefore: true);
    }

    private static GroupConfiguration Configuration(ConfigEpoch epoch, bool witness, ulong voters = 2)
    {
        ReplicaId[] voting = [.. Enumerable.Range(1, (int)voters).Select(id => new ReplicaId((ulong)id))];
        List<Member> members = [.. voting.Select(replica => new Member(replica, new NodeId(replica.Value), MemberRole.Voter))];
        if (witness)
        {
            members.Add(new Member(Self, new NodeId(Self.Value), MemberRole.Witness));
        }

        return GroupConfiguration.Create(
            new GroupId(1), new GroupIncarnation(7), epoch, [.. members], QuorumSystem.Majority([.. members.Select(member => member.Replica)]), CrashRecovery.Instance);
    }

    private sealed class WrittenJournal(HistoryEvent[] records) : IJournal
    {
        public IReadOnlyList<JournalStreamId> Streams => [];
        public int MaxAppendBytes => int.MaxValue;

        public JournalReplay Replay(JournalStreamId stream) => new(
            stream,
            [.. records.Select((record, place) => new ReplayedRecord(new JournalSequence((ulong)place + 1), HistoryEventCodec.Encode(record), record.IsGuarded))],
            JournalSequence.Zero,
            JournalVerdict.Clean.Instance,
            LatestGuarded.None.Instance);

        public void Append(JournalStreamId stream, JournalSequence first, IReadOnlyList<JournalRecord> records, PersistTicket ticket, IJournalCallback callback) =>
            throw new InvalidOperationException("recovery writes nothing");

        public void DeleteThrough(JournalStreamId stream, JournalSequence through) => throw new InvalidOperationException("recovery deletes nothing");
    }

    private sealed class BareReader(SnapshotDescription snapshot) : ISnapshotReader
    {
        public SnapshotName Name => new(snapshot.Configuration.Group, Self, snapshot.Position);
        public ReadOnlyMemory<byte> Header => SnapshotHeaderCodec.Encode(snapshot.Position, snapshot.Configuration);
        public long LengthBytes => 0;
        public SnapshotChecksum Checksum => default;
        public int Read(long offsetBytes, Span<byte> destination) => 0;

        public void Dispose()
        {
        }
    }

    private sealed class OneSnapshot(ISnapshotReader reader) : ISnapshotStore
    {
        public ISnapshotWriter Create(SnapshotName name, ReadOnlyMemory<byte> header) => throw new InvalidOperationException();
        public ISnapshotWriter Resume(SnapshotName name, ReadOnlyMemory<byte> header) => throw new InvalidOperationException();
        public SnapshotOpening Open(SnapshotName name) => new(reader, []);
        public IReadOnlyList<SnapshotName> List(GroupId group, ReplicaId replica) => [reader.Name];
        public IReadOnlyList<SnapshotName> ListUnfinished(GroupId group, ReplicaId replica) => [];

        public void Delete(SnapshotName name)
        {
        }

        public IReadOnlyList<SnapshotName> KeepNewest(GroupId group, ReplicaId replica, int count) => [];
    }

    /// <summary>Two snapshots, of which the newer one's content cannot be restored.</summary>
    private sealed class FailingSnapshots(bool isDamaged) : ISnapshotStore
    {
        public static readonly LogPosition Older = new(At.Epoch, new LogIndex(20));
        private static readonly GroupConfiguration Founding = Configuration(ConfigEpoch.Founding, witness: false, voters: 3);

        public SnapshotOpening Open(SnapshotName name) =>
            isDamaged && name.Position == At ? new SnapshotOpening(null, [new SnapshotNotice(name, "it is torn")]) : OpenToRestore(name);

        public SnapshotOpening OpenToRestore(SnapshotName name) => new(new Reader(name, name.Position == At ? new byte[10] : StateAtOlder()), []);

        public IReadOnlyList<SnapshotName> List(GroupId group, ReplicaId replica) => [new(group, replica, At), new(group, replica, Older)];
        public IReadOnlyList<SnapshotName> ListUnfinished(GroupId group, ReplicaId replica) => [];
        public ISnapshotWriter Create(SnapshotName name, ReadOnlyMemory<byte> header) => throw new InvalidOperationException();
        public ISnapshotWriter Resume(SnapshotName name, ReadOnlyMemory<byte> header) => throw new InvalidOperationException();
        public IReadOnlyList<SnapshotName> KeepNewest(GroupId group, ReplicaId replica, int count) => [];

        public void Delete(SnapshotName name)
        {
        }

        private static byte[] StateAtOlder()
        {
            var state = new ReplicatedState(Settings().Machine, Founding.Group, SessionLimits.Default);
            for (ulong index = 1; index <= Older.Index.Value; index++)
            {
                state.PassEntry(new Coordinate(Founding.Group, Founding.Epoch, At.Epoch, new LogIndex(index)));
            }

            using ReplicatedStateCapture capture = state.Capture(default);
            using var bytes = new MemoryStream();
            capture.WriteTo(bytes);
            return bytes.ToArray();
        }

        private sealed class Reader(SnapshotName name, byte[] content) : ISnapshotReader
        {
            public SnapshotName Name => name;
            public ReadOnlyMemory<byte> Header => SnapshotHeaderCodec.Encode(name.Position, Founding);
            public long LengthBytes => content.Length;
            public SnapshotChecksum Checksum => default;

            public int Read(long offsetBytes, Span<byte> destination)
            {
                int read = Math.Min(destination.Length, content.Length - (int)offsetBytes);
                content.AsSpan((int)offsetBytes, read).CopyTo(destination);
                return read;
            }

            public void Dispose()
            {
            }
        }
    }
}
