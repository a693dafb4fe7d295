using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>The guards that <c>simulate --entity-runtime</c> does not reach.</summary>
public sealed class EntityMachineTests
{
    private const ulong MinuteMs = 60_000;
    private const int DayMinutes = 24 * 60;

    // The keys lie on either side of the split.
    private const string Low = "t/a";
    private const string High = "t/z";

    private EntityMachine _machine = new(new StateStore());
    private int _machineVersion = 1;
    private ulong _nowMs = 1_700_000_000_000;
    private ulong _version;

    [Theory]
    [InlineData(true, 10)]
    [InlineData(false, DayMinutes)]
    public void A_repeat_gets_the_first_reply_until_the_receipt_is_swept_and_is_too_old_from_then_on(bool isCall, int minutes)
    {
        Origin origin = isCall ? Call(1) : Delivery();
        Assert.Equal(Verdict.Done, Apply(High, Handled(origin)));

        Pass(minutes);
        Assert.Equal(ReplyKind.Done, FirstReply(origin));

        Pass(1);
        Assert.Equal(ReplyKind.TooOld, FirstReply(origin));
        Assert.Equal(Verdict.Conflict, Apply(High, Handled(origin)));
        Assert.All([EntityTable.Entities, EntityTable.Receipts, EntityTable.Sweeps], table => Assert.False(_machine.Tables.Scan(table).MoveNext()));
    }

    [Fact]
    public void An_idempotency_key_is_free_again_after_a_day()
    {
        Origin Keyed() => new(Call(1)) { Receipt = Bytes("k1") };
        Apply(High, Handled(Keyed()));

        Pass(DayMinutes);
        Assert.Equal(Verdict.Conflict, Apply(High, Handled(Keyed())));

        Pass(1);
        Assert.Equal(Verdict.Done, Apply(High, Handled(Keyed())));
    }

    [Fact]
    public void A_call_that_its_client_has_ended_is_too_old()
    {
        Apply(High, Handled(Call(1)));
        Apply(High, Handled(new Origin(Call(2)) { CompletedThrough = 1 }));

        Assert.Equal(ReplyKind.TooOld, FirstReply(Call(1)));
    }

    [Fact]
    public void A_jump_of_the_clock_expires_no_receipt()
    {
        Origin origin = Call(1);
        Apply(High, Handled(origin));

        _nowMs += 365 * DayMinutes * MinuteMs;
        Pass(1);

        Assert.Equal(ReplyKind.Done, FirstReply(origin));
    }

    [Fact]
    public void A_swept_call_stays_too_old_after_a_split()
    {
        Origin origin = Call(1);
        Apply(High, Handled(origin));
        Pass(11);

        MoveHighTo(new EntityMachine(new StateStore()));

        Assert.Equal(ReplyKind.TooOld, FirstReply(origin));
    }

    [Fact]
    public void An_old_message_takes_effect_once_after_it_is_requeued()
    {
        var at = new Coordinate(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(1));
        var effect = new OutboundEffect(new EffectId(default, at, default, 0), OutboundEffect.EntityDestination, "", default, new LogTime(_nowMs), null);
        OutboxState outbox = OutboxState.Empty.With(effect, at).After(OutboxOrder.End([new EffectEnd(0, IsDelivered: false, 1, "no")]), at, effect.EmittedAt, out _);
        Origin origin = Delivery();
        Pass(DayMinutes + 1);
        Assert.Equal(ReplyKind.TooOld, FirstReply(origin));

        origin.SentAt = outbox.After(OutboxOrder.Requeue(effect.Id), at, new LogTime(_nowMs), out _).Pending.Values.Single().Effect.EmittedAt.UnixMilliseconds;

        Assert.Equal([Verdict.Done, Verdict.Conflict], [Apply(High, Handled(origin)), Apply(High, Handled(origin))]);
    }

    [Theory]
    [InlineData("t/", true)]
    [InlineData(High, false)]
    public void The_cliff_of_the_feed_moves_with_the_keys(string watched, bool isBySize)
    {
        Apply(High, State("{}"));
        Assert.Equal(Bytes(High), Assert.Single(Feed(watched, afterClock: 0)).Stream);
        Pass(isBySize ? 0 : DayMinutes + 1);
        for (long bytes = 0; isBySize && bytes <= ChangeFeed.KeptBytes; bytes += EntityRequests.MaxValueBytes)
        {
            Apply(Low, State(new string('1', EntityRequests.MaxValueBytes)));
        }

        ulong end = _machine.Tables.Clock;
        MoveHighTo(new EntityMachine(new StateStore()));
        Apply(High, State("[]"));

        Assert.Empty(Assert.Single(Feed(watched, afterClock: 0)).Stream);
        Assert.Equal(Bytes("[]"), Assert.Single(Feed(watched, end)).Event.Data);
    }

    [Theory]
    [InlineData(Low)]
    [InlineData(High)]
    public void An_index_that_only_one_shard_had_is_built_for_the_other_after_a_merge(string indexed)
    {
        EntityMachine ShardOf(string key)
        {
            _machine = new EntityMachine(new StateStore());
            EntityRequest request = Commit(key, State("""{"c":1}"""));
            request.Commit.Indexes.AddRange(key == indexed ? ["c"] : []);
            Apply(request);
            return _machine;
        }

        ScanPage Find() => Query(new EntityRequest { Scan = new Scan { Prefix = Bytes("t/"), Index = "c", Value = Bytes("1"), Limit = 10 } }, ScanPage.Parser);
        EntityMachine taker = ShardOf(Low);
        ShardOf(High);

        MoveHighTo(taker);
        Assert.True(Find().IsIndexIncomplete);
        LogTheTime();
        LogTheTime();

        Assert.Equal([Bytes(Low), Bytes(High)], Find().Rows.Select(row => row.Key));
        Assert.Equal(LogTime.Never, _machine.NextDue);
    }

    [Fact]
    public void The_registry_finds_the_machine_in_its_package()
    {
        Assert.True(StateMachineRegistry.WithBuiltIns().TryGet("entities", out StateMachineDefinition? found));
        Assert.Same(EntityMachine.Definition, found);
        Assert.True(found.IsBuiltIn);
    }

    [Fact]
    public void Stamps_are_counted_from_release_0_4_on_and_move_with_their_states()
    {
        const string One = "{}\r       \t\r", Two = "{}\r      \t \r";
        ScanPage List() => Query(new EntityRequest { Scan = new Scan { Prefix = Bytes("t/"), Limit = 1 } }, ScanPage.Parser);
        string[] Counts() => [.. List().Stamps.Select(row => $"{Convert.ToHexString(row.Stamp.Span)}:{row.States}").Order(StringComparer.Ordinal)];
        Apply(Low, State("{}"));
        Apply(High, State(One));
        Assert.Empty(_machine.Tables.Catalog.Rows[0].Indexes);

        _machineVersion = EntityVersions.Release04;
        Apply("t/b", State(One));
        Apply(High, State(Two));
        Assert.False(List().HasAllStamps);
        LogTheTime();
        LogTheTime();
        Assert.True(List().HasAllStamps);
        Assert.Equal(["01:1", "02:1", ":1"], Counts());

        Apply("t/b", new Outcome { Deleted = true });
        Apply(Low, State(Two));
        Assert.Equal(["02:2"], Counts());
        EntityMachine giver = _machine;
        MoveHighTo(new EntityMachine(new StateStore()));
        Assert.Equal(["02:1"], Counts());
        MoveHighTo(giver);
        Assert.Equal(["02:2"], Counts());
    }

    [Fact]
    public void A_rewrite_needs_release_0_4_and_is_hidden_from_watchers()
    {
        Apply(High, State("[1]"));
        EntityRequest rewrite = Commit(High, new Outcome { State = Bytes("[2]"), IsRewrite = true });
        Assert.Equal(EntityVersions.Release04, _machine.VersionOfCommand(rewrite.ToByteArray()));
        Assert.Equal(MachineOutcome.Refused, _machine.Apply(default, rewrite.ToByteArray(), new ArrayBufferWriter<byte>()));

        _machineVersion = EntityVersions.Release04;

        Assert.Equal(Verdict.Done, Apply(rewrite));
        Assert.Equal(Verdict.Conflict, Apply(rewrite));
        Assert.Equal(Bytes("[2]"), _machine.Tables.RowOf(Bytes(High).Span).State);
        Assert.Equal(Bytes("[1]"), Assert.Single(Feed(High, afterClock: 0)).Event.Data);
    }

    [Theory]
    [InlineData(2, 1, false)]
    [InlineData(2, 50, true)]
    [InlineData(50_000, 50, false)]
    [InlineData(0, 0, false)]
    [InlineData(0, 1, true)]
    public void Under_a_quota_a_deletion_may_add_little_more_than_it_frees(int stateBytes, int items, bool isHeldBack)
    {
        var note = new Message { Name = "Closed" };
        Outcome[] deletions =
        [
            new() { Deleted = true, Events = { Enumerable.Repeat(note, items) } },
            new() { Deleted = true, Sends = { Enumerable.Repeat(new Send { Entity = Bytes(Low), Message = note }, items) } },
            new() { Deleted = true, Timers = { Enumerable.Repeat(new TimerRow { Message = note }, items) } },
            new() { Deleted = true, Origin = new() { Receipt = Bytes("k1") }, Reply = new() { Json = Bytes(new string('1', 300 * items)) } },
        ];

        Assert.All(deletions, outcome => Assert.Equal(isHeldBack, Backpressure.MayGrow(outcome, stateBytes)));
    }

    [Fact]
    public void Under_a_quota_an_entity_may_shrink_or_be_deleted()
    {
        Apply(High, State("[1]"));
        Outcome[] admitted = [State("[]"), State("[2]"), new() { Deleted = true }, new() { Timers = { new TimerRow { Name = "cancelled" } } }, Handled(Call(1))];
        Outcome[] refused =
        [
            State("[1,2]"),
            Handled(new Origin { Caller = 1, Sequence = 1, Receipt = Bytes("k1") }),
            new() { Timers = { new TimerRow { Message = new Message() } } },
            new() { Sends = { new Send { Entity = Bytes(Low), Message = new Message() } } },
        ];

        Assert.False(_machine.MayGrow(Commit(High, Handled(Delivery())).ToByteArray()));
        Assert.All(admitted, outcome => Assert.False(_machine.MayGrow(Commit(High, outcome).ToByteArray())));
        Assert.All(refused, outcome => Assert.True(_machine.MayGrow(Commit(High, outcome).ToByteArray())));
    }

    [Fact]
    public void A_malformed_command_is_refused_and_changes_nothing()
    {
        EntityRequest[] invalid =
        [
            Commit("", State("{}")), Commit("untyped", State("{}")), Commit("t/\0", State("{}")), Commit("t/" + new string('a', 1024), State("{}")), Commit(High, State("")),
            Commit(High, State("{}"), Handled(new Origin { TimerToken = 1 })),
            Commit(High, Handled(new Origin { SentAt = ulong.MaxValue })),
            Commit(High, new Outcome { Timers = { new TimerRow { Due = ulong.MaxValue } } }),
            Commit(High, new Outcome { Sends = { new Send { Entity = Bytes(Low) } } }),
            Commit(High, new Outcome { Sends = { new Send { Message = new Message() } } }),
            new() { Key = Bytes(High), Commit = new Commit { Outcomes = { State("{}") } } },
            new() { Key = Bytes(High), Commit = new Commit { Indexes = { "" } } },
            new() { Key = Bytes(High), Answer = new EntityCall() },
            new() { Key = Bytes(High), Load = true },
        ];
        byte[] valid = Commit(High, State("{}")).ToByteArray();
        byte[] unknownField = [.. valid, 8, 1], secondKey = [.. valid, .. new EntityRequest { Key = Bytes(Low) }.ToByteArray()];

        Assert.All<byte[]>([.. invalid.Select(request => request.ToByteArray()), [], valid[..^1], unknownField, secondKey], command =>
        {
            Assert.NotNull(_machine.ValidateCommand(command));
            Assert.Equal(MachineOutcome.Refused, _machine.Apply(default, command, new ArrayBufferWriter<byte>()));
        });
        Assert.NotNull(_machine.ValidateQuery(valid));
        Assert.Equal(0, _machine.Tables.Store.Count);
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static Outcome State(string json) => new() { State = Bytes(json) };

    private static Outcome Handled(Origin origin) => new() { Origin = origin, Reply = new CallReply() };

    private Origin Call(ulong sequence) => new() { Caller = 7, Sequence = sequence, SentAt = _nowMs };

    private Origin Delivery() => new() { Receipt = Bytes("m1"), SentAt = _nowMs };

    private ReplyKind? FirstReply(Origin origin) =>
        ReceiptTable.FirstReply(
            _machine.Tables, Bytes(High).Span, _machine.Tables.RowOf(Bytes(High).Span), origin, out _)?.Kind;

    private EntityRequest Commit(string key, params Outcome[] outcomes) =>
        new() { Key = Bytes(key), Commit = new Commit { ExpectedVersion = _machine.Tables.RowOf(Bytes(key).Span).Version, Version = ++_version, Outcomes = { outcomes } } };

    private Verdict Apply(string key, Outcome outcome) => Apply(Commit(key, outcome));

    private Verdict Apply(EntityRequest command)
    {
        var result = new ArrayBufferWriter<byte>();
        var context = new ApplyContext(default, default, new LogTime(_nowMs)) { MachineVersion = _machineVersion };
        Assert.Equal(MachineOutcome.Done, _machine.Apply(context, command.ToByteArray(), result));
        return (Verdict)result.WrittenSpan[0];
    }

    private T Query<T>(EntityRequest query, MessageParser<T> parser)
        where T : IMessage<T>
    {
        var answer = new ArrayBufferWriter<byte>();
        Assert.Equal(MachineOutcome.Done, _machine.Query(query.ToByteArray(), answer));
        return parser.ParseFrom(answer.WrittenSpan);
    }

    private FeedEntry[] Feed(string watched, ulong afterClock)
    {
        var read = new ReadFeed { Tag = Bytes(watched), AfterClock = afterClock, AfterGroup = ulong.MaxValue, ThroughClock = _machine.Tables.Clock };
        return [.. Query(new EntityRequest { Feed = new StreamRequest { ReadFeed = read } }, StreamReply.Parser).Entries];
    }

    /// <summary>The horizon moves only while the shard is in use.</summary>
    private void Pass(int minutes)
    {
        for (; minutes > 0; minutes--)
        {
            _nowMs += MinuteMs;
            Apply(Low, new Outcome());
        }
    }

    /// <summary>The test goes on with the taker.</summary>
    private void LogTheTime() =>
        _machine.OnEntryOfTime(new ApplyContext(default, default, new LogTime(_nowMs)) { MachineVersion = _machineVersion });

    private void MoveHighTo(EntityMachine taker)
    {
        using var bytes = new MemoryStream();
        using (IStateCapture part = _machine.Partition(KeyRange.TryCreate(KeyPoint.At(SpaceKey.OfText("t/m")), null)!.Value, ShardingKind.Ordered))
        {
            part.WriteTo(bytes);
        }

        (_machine, bytes.Position) = (taker, 0);
        taker.Absorb(bytes);
    }
}
