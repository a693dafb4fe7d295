using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Replicas.Tests.StateMachines;

public sealed class StreamMachineTests
{
    private readonly StateStore _store = new();
    private StreamMachine _machine;
    private Coordinate _entry;
    private ulong _nowMs = 1000;
    private int _version = StreamMachine.Definition.Version;

    public StreamMachineTests() => _machine = new StreamMachine(_store);

    [Fact]
    public void A_batch_with_a_used_number_stores_nothing_and_a_gap_is_no_cliff()
    {
        Apply(Append("s", 6, 8));

        Assert.Equal(StreamOutcome.Conflict, Apply(Append("s", 0, 9)).Outcome);
        Assert.Equal([6, 8], Read("s", from: 1).Events.Select(each => each.Sequence));
    }

    [Fact]
    public void Deletion_takes_steps_frees_the_store_and_keeps_the_last_number()
    {
        Apply(Append("s", new long[1000]));
        var delete = new StreamRequest { Stream = Text("s"), Delete = new() { Through = long.MaxValue } };

        Assert.True(Apply(delete).HasMore);
        Assert.False(Apply(delete).HasMore);

        // The clocks, the head and the name.
        Assert.Equal(3, _store.Count);
        Assert.Equal(1001, Apply(Append("s", 0)).LastSequence);
        Assert.Equal(StreamOutcome.Cliff, Read("s", from: 1000).Outcome);
        Assert.Equal(1001, Assert.Single(Read("s", from: 1, skipDeleted: true).Events).Sequence);
    }

    [Theory]
    [InlineData(30, 0, 3)]
    [InlineData(1, 0, 1)]
    [InlineData(30, 2, 2)]
    public void Retention_by_size_bounds_the_store_and_leaves_one_marker_in_a_feed(long maxBytes, long maxEvents, int kept)
    {
        Apply(new() { Stream = Text("s"), SetRetention = new() { MaxBytes = maxBytes, MaxEvents = maxEvents } });
        Apply(Append("s", new long[10]));
        long keys = _store.Count;
        Apply(Append("s", new long[90]));

        Assert.Equal(keys, _store.Count);
        Assert.Equal(StreamOutcome.Cliff, Read("s", from: 100 - kept, skipDeleted: true).Outcome);
        Assert.Equal(kept, Read("s", from: 101 - kept).Events.Count);
        StreamReply feed = Ask(new() { ReadFeed = new() { Tag = Text("tag"), ThroughClock = ulong.MaxValue } });
        Assert.Equal((kept + 1, 100L - kept), (feed.Entries.Count, feed.Entries[0].TrimmedSequence));
    }

    [Fact]
    public void Events_expire_on_time_in_the_shard_that_they_moved_to()
    {
        Apply(new() { Stream = Text("b"), SetRetention = new() { MaxAgeMs = 5000 } });
        Apply(Append("b", 1));
        Assert.Null(_machine.MiddleKey(KeyRange.All));
        _nowMs = 2000;
        Apply(Append("a", 1));
        Apply(Append("b", 2));

        using var bytes = new MemoryStream();
        using (IStateCapture part = _machine.Partition(KeyRange.TryCreate(KeyPoint.At(_machine.MiddleKey(KeyRange.All)!.Value), null)!.Value, ShardingKind.Ordered))
        {
            part.WriteTo(bytes);
        }

        Assert.Equal(LogTime.Never, _machine.NextDue);
        Assert.Single(Read("a", from: 1).Events);
        (_machine, bytes.Position) = (new StreamMachine(new StateStore()), 0);
        Assert.Equal(LogTime.Never, _machine.NextDue);
        _machine.Absorb(bytes);

        _machine.OnTime(new LogTime(5999));
        Assert.Equal(2, Read("b", from: 1).Events.Count);
        _machine.OnTime(new LogTime(6000));
        Assert.Equal(2, Assert.Single(Read("b", from: 0).Events).Sequence);
        Assert.Equal(new LogTime(7000), _machine.NextDue);
    }

    [Fact]
    public void After_the_time_is_set_back_events_keep_their_age_also_in_another_shard()
    {
        const ulong Year = 365 * 86_400_000UL;
        _nowMs = Year;
        Apply(new() { Stream = Text("s"), SetRetention = new() { MaxAgeMs = 5000 } });
        Apply(Append("s", 1));
        _machine.OnTimeRewound(new LogTime(1000));
        var taker = new StreamMachine(new StateStore());
        Move(_machine, taker, KeyRange.All);
        _machine = taker;

        _machine.OnTime(new LogTime(1000));
        Assert.Equal(new LogTime(6000), _machine.NextDue);
        _nowMs = 3000;
        Apply(Append("s", 2));
        _machine.OnTime(new LogTime(6000));

        Assert.Equal(3000UL, Assert.Single(Read("s", from: 0).Events).AppendedAt);
        Assert.Equal(new LogTime(8000), _machine.NextDue);
    }

    [Fact]
    public void Clocks_that_were_behind_for_a_while_trim_nothing_early()
    {
        _nowMs = 1_000_000;
        Apply(new() { Stream = Text("s"), SetRetention = new() { MaxAgeMs = 5000 } });
        Apply(Append("s", 1));
        _nowMs = 1000;
        _machine.OnTimeRewound(new LogTime(_nowMs));
        _machine.OnTime(new LogTime(_nowMs));
        Apply(Append("s", 2));

        _machine.OnTime(new LogTime(1_001_000));

        Assert.Equal(2, Read("s", from: 1).Events.Count);
        _machine.OnTime(new LogTime(1_005_500));
        Assert.Equal(2, Assert.Single(Read("s", from: 0).Events).Sequence);
    }

    [Fact]
    public void A_restore_after_the_time_was_set_back_passes_the_lost_positions()
    {
        _nowMs = 86_400_000;
        Apply(Append("s", 1));
        _nowMs = 1000;
        _machine.OnTimeRewound(new LogTime(_nowMs));
        var restored = new StreamMachine(_store.Fork());
        Apply(Append("s", new long[500]));
        ulong lost = Ask(new() { ReadClock = true }).Clock;

        _machine = restored;
        _machine.OnRestored(LostClocks.Version);
        Apply(Append("s", 2));

        ClockGap gap = Assert.Single(Ask(new() { ReadClock = true }).Lost.Gaps);
        Assert.InRange(lost, gap.After + 1, gap.Before - 2);
    }

    [Fact]
    public void A_pinned_stream_refuses_retention_and_other_writers()
    {
        var retention = new StreamRequest { Stream = Text("s"), SetRetention = new() { MaxAgeMs = 1 } };
        Apply(retention);
        Apply(Append("s", 1));
        Apply(new() { Stream = Text("s"), Fence = new() { Pin = true } });

        Assert.Equal(LogTime.Never, _machine.NextDue);
        Assert.Equal(StreamOutcome.Pinned, Apply(retention).Outcome);
        Assert.Equal(StreamOutcome.Pinned, Apply(Append("s", 2)).Outcome);
    }

    [Fact]
    public void Epochs_rise_when_the_machine_is_reopened_on_its_store()
    {
        var fence = new StreamRequest { Stream = Text("s"), Fence = new() };
        long epoch = Apply(fence).Head.Epoch;
        _machine = new StreamMachine(_store);

        Assert.True(Apply(fence).Head.Epoch > epoch);
        Assert.False(_machine.MayGrow(fence.ToByteArray()));
        Assert.Empty(Ask(new() { ReadFeed = new() { Names = true, ThroughClock = ulong.MaxValue } }).Entries);
    }

    [Fact]
    public void Stream_commands_beyond_the_limits_are_refused()
    {
        StreamRequest[] requests =
        [
            Append("", 1), Append(new string('n', StreamLimits.MaxNameBytes + 1), 1), Append("s"), Append("s", -1), Append("s", 2, 2), Append("s", long.MaxValue),
            Append("s", new long[(StreamLimits.MaxAppendItems / 2) + 1]),
            new() { Stream = Text("s"), Append = new() { Events = { new EventRecord { Data = ByteString.CopyFrom(new byte[StreamLimits.MaxAppendBytes]) } } } },
            new() { Stream = Text("s"), PutBlob = new() { Key = Text("k"), Data = ByteString.CopyFrom(new byte[StreamLimits.MaxBlobBytes + 1]) } },
            new() { Stream = Text("s"), Describe = true },
            new() { Stream = Text("s"), Fence = new(), BlobEpoch = 0 },
        ];
        byte[] valid = Append("s", 1).ToByteArray();
        byte[][] commands = [.. requests.Select(each => each.ToByteArray()), [], valid[..^1], [.. valid, 8, 1], [.. valid, .. Append("t", 2).ToByteArray()]];

        Assert.All(commands, command => Assert.Equal(MachineOutcome.Refused, _machine.Apply(default, command, new ArrayBufferWriter<byte>())));
        Assert.Equal(0, _store.Count);
        Assert.StartsWith("Streams take no part", CommandValidation.Validate(_machine, new CommandView { Kind = CommandKind.Prepare }, needsKey: true), StringComparison.Ordinal);
    }

    [Fact]
    public void Blobs_change_only_under_the_current_epoch()
    {
        long stale = Apply(Fence("s")).Head.Epoch, current = Apply(Fence("s")).Head.Epoch;

        Assert.Equal(StreamOutcome.Done, Apply(Put("kept", current)).Outcome);
        Assert.Equal(StreamOutcome.Fenced, Apply(Put("stale", stale)).Outcome);
        Assert.Equal(StreamOutcome.Fenced, Apply(new() { Stream = Text("s"), DeleteBlobs = Text(""), BlobEpoch = stale }).Outcome);
        Assert.Equal(Text("kept"), Ask(new() { Stream = Text("s"), GetBlob = Text("k") }).Blob);

        Apply(new() { Stream = Text("s"), DeleteBlobs = Text(""), BlobEpoch = current });
        Assert.False(Ask(new() { Stream = Text("s"), GetBlob = Text("k") }).HasBlob);
    }

    [Fact]
    public void Until_version_two_is_in_force_the_machine_answers_as_version_one_did()
    {
        Assert.True(Apply(Fence("s")).TakesBlobEpoch);
        _version = 1;
        StreamReply fence = Apply(Fence("s"));
        byte[] put = Put("data", fence.Head.Epoch).ToByteArray();

        Assert.Equal(new StreamReply { Outcome = StreamOutcome.Done, Head = fence.Head }, fence);
        Assert.Equal(MachineOutcome.Refused, _machine.Apply(default, put, new ArrayBufferWriter<byte>()));
        Assert.Equal([2, 1, 1], new[] { put, Fence("s").ToByteArray(), Append("s", 1).ToByteArray() }.Select(command => _machine.VersionOfCommand(command)));
    }

    [Fact]
    public void A_quota_does_not_stop_the_fence_of_a_stream_that_has_only_blobs()
    {
        Apply(Put("data", epoch: 0));

        Assert.Equal((false, true), (_machine.MayGrow(Fence("s").ToByteArray()), _machine.MayGrow(Fence("new").ToByteArray())));
    }

    [Fact]
    public void A_program_may_call_its_own_machine_stream()
    {
        var own = new StateMachineDefinition("stream", 1, RegisterMachine.Definition.Create);
        StateMachineRegistry registry = StateMachineRegistry.WithBuiltIns().Add(own);

        Assert.Same(own, registry.Find("stream", keys: null, out _));
        Assert.Throws<ArgumentException>(() => registry.Add(own));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Lost_clocks_follow_a_split_and_after_a_merge_include_none_that_either_shard_used(bool mergesIntoNewShard)
    {
        Apply(Append("a", 1));
        _machine.OnRestored(LostClocks.Version);
        _machine.OnRestored(LostClocks.Version);
        (StreamMachine old, StreamMachine fresh) = (_machine, new StreamMachine(new StateStore()));
        Move(old, fresh, KeyRange.TryCreate(KeyPoint.At(new SpaceKey([.. "b"u8])), null)!.Value);
        _nowMs = 5000;
        Apply(Append("a", 2, 3));
        Assert.Equal([(1000ul, 5000ul)], GapsMs());
        (_machine, _nowMs) = (fresh, 3000);
        Apply(Append("b", 1));
        Assert.Equal([(1000ul, 3000ul)], GapsMs());

        // Only this shard is recovered, and the other has used some of the clocks since.
        fresh.OnRestored(LostClocks.Version);
        _machine = mergesIntoNewShard ? fresh : old;
        Move(mergesIntoNewShard ? old : fresh, _machine, KeyRange.All);
        _nowMs = 9000;
        Apply(Fence("a"));

        Assert.Equal([(1000ul, 3000ul), (3000ul, 5000ul), (5000ul, 9000ul)], GapsMs());

        IEnumerable<(ulong, ulong)> GapsMs() =>
            Ask(new() { ReadClock = true }).Lost.Gaps.Select(gap => (gap.After >> StreamRequests.ClockCounterBits, gap.Before >> StreamRequests.ClockCounterBits));
    }

    [Fact]
    public void No_two_shards_use_the_same_clock_and_slot()
    {
        StreamMachine merged = _machine;
        for (ulong group = 1; group <= 100; group++)
        {
            _machine = new StreamMachine(new StateStore());
            _entry = _entry with { Group = new GroupId(group) };
            Apply(Append($"s{group}", 1, 2, 3));
            Move(_machine, merged, KeyRange.All);
        }

        _machine = merged;
        StreamReply feed = Ask(new() { ReadFeed = new() { ThroughClock = Ask(new() { ReadClock = true }).Clock } });
        Assert.Equal(300, feed.Entries.DistinctBy(entry => (entry.Clock, entry.Group % StreamRequests.SlotsPerClock)).Count());
    }

    [Fact]
    public void The_gaps_between_epochs_follow_a_split_and_after_a_merge_include_no_clock_that_either_shard_used()
    {
        StreamMachine old = _machine, fresh = new(new StateStore());
        FenceAt(old, epoch: 1, nowMs: 1000);
        FenceAt(old, epoch: 1, nowMs: 2000);
        Move(old, fresh, KeyRange.TryCreate(KeyPoint.At(new SpaceKey([.. "b"u8])), null)!.Value);
        FenceAt(fresh, epoch: 1, nowMs: 3000);
        FenceAt(fresh, epoch: 1, nowMs: 4000);
        Assert.Equal([(0ul, 1000ul), (2000ul, 3000ul)], GapsMs());
        FenceAt(old, epoch: 2, nowMs: 5000);
        Assert.Equal([(0ul, 1000ul), (2000ul, 5000ul)], GapsMs());

        Move(fresh, old, KeyRange.All);

        Assert.Equal([(0ul, 1000ul), (2000ul, 3000ul), (4000ul, 5000ul)], GapsMs());

        void FenceAt(StreamMachine shard, ulong epoch, ulong nowMs)
        {
            _machine = shard;
            _entry = _entry with { LeaderEpoch = new LeaderEpoch(epoch) };
            _nowMs = nowMs;
            Apply(Fence(shard == old ? "a" : "b"));
        }

        IEnumerable<(ulong, ulong)> GapsMs() => Ask(new() { ReadClock = true }).EpochGaps.Gaps
            .Select(gap => (gap.After >> StreamRequests.ClockCounterBits, gap.Before >> StreamRequests.ClockCounterBits));
    }

    private static void Move(StreamMachine giver, StreamMachine taker, KeyRange range)
    {
        using var bytes = new MemoryStream();
        using IStateCapture part = giver.Partition(range, ShardingKind.Ordered);
        part.WriteTo(bytes);
        bytes.Position = 0;
        taker.Absorb(bytes);
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static StreamRequest Fence(string stream) => new() { Stream = Text(stream), Fence = new() };

    private static StreamRequest Put(string data, long epoch) => new() { Stream = Text("s"), PutBlob = new() { Key = Text("k"), Data = Text(data) }, BlobEpoch = epoch };

    private static StreamRequest Append(string stream, params long[] sequences) => new()
    {
        Stream = Text(stream),
        Append = new() { Events = { sequences.Select(sequence => new EventRecord { Sequence = sequence, Data = Text("0123456789"), Tags = { Text("tag") } }) } },
    };

    private StreamReply Read(string stream, long from, bool skipDeleted = false) =>
        Ask(new() { Stream = Text(stream), Read = new() { From = from, To = long.MaxValue, SkipDeleted = skipDeleted } });

    private StreamReply Apply(StreamRequest command)
    {
        var result = new ArrayBufferWriter<byte>();
        var context = new ApplyContext(_entry, default, new LogTime(_nowMs)) { MachineVersion = _version };
        Assert.Equal(MachineOutcome.Done, _machine.Apply(context, command.ToByteArray(), result));
        return StreamReply.Parser.ParseFrom(result.WrittenSpan);
    }

    private StreamReply Ask(StreamRequest query)
    {
        var answer = new ArrayBufferWriter<byte>();
        Assert.Equal(MachineOutcome.Done, _machine.Query(query.ToByteArray(), answer));
        return StreamReply.Parser.ParseFrom(answer.WrittenSpan);
    }
}
