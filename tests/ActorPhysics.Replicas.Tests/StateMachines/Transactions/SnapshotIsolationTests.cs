using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;
using static ActorPhysics.Replicas.Tests.StateMachines.Transactions.TransactionReplica;

namespace ActorPhysics.Replicas.Tests.StateMachines.Transactions;

public sealed class SnapshotIsolationTests
{
    private readonly TransactionReplica _group = new(1);
    private ulong _lastId;

    [Theory]
    [InlineData(CommandKind.User)]
    [InlineData(CommandKind.Execute)]
    [InlineData(CommandKind.Prepare)]
    public void A_write_after_the_snapshot_conflicts_on_its_key_only_and_is_remembered_in_a_capture(CommandKind writer)
    {
        LogTime snapshot = TakeSnapshot();
        byte[] put = KvCommands.Put("a", "first"u8);
        if (writer == CommandKind.User)
        {
            _group.Plain(put);
        }
        else if (writer == CommandKind.Execute)
        {
            _group.Execute(Id(100), "a", put);
        }
        else
        {
            _group.Finish(Id(100), 0, "a", _group.Prepare(Id(100), 0, [Anchor(1, "a"), Anchor(2, "z")], put).Time);
        }

        _group.Shard.Restart();
        Assert.Equal(AbortReason.Conflict, Write("a", snapshot).Reason);
        Assert.Equal(AbortReason.Conflict, Write("a", snapshot, CommandKind.Prepare).Reason);
        Assert.Equal("first", _group.Read("a"));
        Assert.Equal(PartState.Committed, Write("b", snapshot).State);
        Assert.Equal(PartState.Committed, Write("a", TakeSnapshot()).State);
    }

    [Fact]
    public void A_snapshot_outside_the_tracked_time_is_refused()
    {
        _group.Shard.Now += 1000;
        Assert.Contains("too old", Write("a", new LogTime(500)).Detail, StringComparison.Ordinal);
        LogTime snapshot = TakeSnapshot();
        Assert.Contains("too old", Write("a", new LogTime(500)).Detail, StringComparison.Ordinal);
        Assert.Contains("not passed", Write("a", new LogTime(9000)).Detail, StringComparison.Ordinal);

        _group.Live(RecentWrites.TrackingMs);
        _group.Plain(KvCommands.Put("a", "untracked"u8));
        TakeSnapshot();
        Assert.Contains("too old", Write("a", snapshot).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_full_table_refuses_the_snapshots_whose_writes_it_forgets()
    {
        var writes = new RecentWrites();
        writes.Track(new LogTime(1));
        for (int key = 0; key < 2 * RecentWrites.KeysPerGeneration; key++)
        {
            writes.Record(BitConverter.GetBytes(key), new LogTime(key < RecentWrites.KeysPerGeneration ? 10u : 20u));
        }

        bool Conflicts(int key, ulong snapshot) => writes.FindConflict(new LogTime(snapshot), [new SpaceKey([.. BitConverter.GetBytes(key)])], new LogTime(30)) is not null;
        Assert.Equal(new LogTime(10), writes.Since);
        Assert.Equal((true, false, true), (Conflicts(0, 9), Conflicts(0, 10), Conflicts(RecentWrites.KeysPerGeneration, 10)));
    }

    private LogTime TakeSnapshot()
    {
        _group.Shard.Now += 100;
        LogTime now = _group.Tell(CommandKind.TrackWrites, []).LogTime;
        _group.Shard.Now += 100;
        return now;
    }

    private TransactionAnswer Write(string key, LogTime snapshot, CommandKind kind = CommandKind.Execute) =>
        _group.Begin(kind, Order(Id(++_lastId, _group.Shard.Now), 0, key, [Anchor(1, key), Anchor(2, "z")], [], KvCommands.Put(key, "second"u8)) with { Snapshot = snapshot });
}
