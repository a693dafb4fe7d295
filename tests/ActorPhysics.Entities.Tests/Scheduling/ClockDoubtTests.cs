using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.HourlyLoan;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A timer's work is repeated under its first keys, and its handler reads today's time.</summary>
public sealed class ClockDoubtTests : LostHoursHarness
{
    public enum Use
    {
        /// <summary>The request has a time stamp beside its number.</summary>
        Stamp,
        StampInSeconds,
        StampInText,
        StampInNestedJson,
        RandomValue,
        Deadline,
        DateBesideSubject,
        Declared,

        HourBesideStamp,
        HourAndStampInText,
        HourAndStampInWord,
        HourOfReceiver,
        HourInNextTimer,
        HourDecides,
    }

    [Theory]
    [InlineData(Kind.Chain, Return.Restore, false, Detour.None)]
    [InlineData(Kind.Chain, Return.PutBack, true, Detour.None)]
    [InlineData(Kind.Chain, Return.Restore, true, Detour.Message)]
    [InlineData(Kind.Chain, Return.Restore, false, Detour.OtherEntity)]
    [InlineData(Kind.Chain, Return.PutBack, false, Detour.Timer)]
    [InlineData(Kind.Periodic, Return.Restore, true, Detour.None)]
    [InlineData(Kind.Periodic, Return.PutBack, false, Detour.None)]
    [InlineData(Kind.RenewedPeriodic, Return.Restore, false, Detour.Timer)]
    public async Task A_bill_that_is_named_after_the_hour_never_gets_a_wrong_key(Kind kind, Return way, bool hasSubject, Detour detour)
    {
        TestShard shard = await GoBackAsync(new Terms(kind, hasSubject, ByClock: true, detour) { StartsLater = true }, way, hours: 4);

        await RunHoursAsync(shard, 6);

        AssertKeysAreRight(shard);
        Assert.Equal([true, true, true, false, false], HoldsOf(shard)[..5]);
        Assert.All(OwedListing.ReadDead(shard.Machine.Tables), letter => Assert.Contains("depends on Now", letter.Reason));
    }

    [Theory]
    [InlineData(Return.Restore)]
    [InlineData(Return.PutBack)]
    public async Task A_bill_that_is_repeated_within_its_hour_has_its_own_key(Return way)
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Chain, ByClock: true), way, hours: 1);

        await RunHoursAsync(shard, 2);

        AssertKeysAreRight(shard);
        Assert.Equal([false, false, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(Use.Stamp, Return.Restore)]
    [InlineData(Use.Stamp, Return.PutBack)]
    [InlineData(Use.StampInSeconds, Return.Restore)]
    [InlineData(Use.StampInText, Return.Restore)]
    [InlineData(Use.StampInNestedJson, Return.Restore)]
    [InlineData(Use.RandomValue, Return.PutBack)]
    [InlineData(Use.Deadline, Return.Restore)]
    [InlineData(Use.DateBesideSubject, Return.PutBack)]
    [InlineData(Use.Declared, Return.Restore)]
    public async Task A_time_that_names_no_work_holds_nothing(Use use, Return way)
    {
        Build = BuildOf(typeof(ClockReader));
        TestShard shard = await GoBackAsync(new Begin(use), way, hours: 3);

        await RunHoursAsync(shard, 3);

        Assert.DoesNotContain(true, HoldsOf(shard));
        Assert.Equal(LostCalls.Select(call => call.Id), NewCallsOf(shard).Take(3).Select(call => call.Id));
    }

    [Theory]
    [InlineData(Use.HourBesideStamp, true)]
    [InlineData(Use.HourAndStampInText, true)]
    [InlineData(Use.HourAndStampInWord, true)]
    [InlineData(Use.HourOfReceiver, true)]
    [InlineData(Use.HourInNextTimer, false)]
    [InlineData(Use.HourDecides, true)]
    public async Task A_time_that_changes_the_work_holds_it(Use use, bool isFirstHeld)
    {
        Build = BuildOf(typeof(ClockReader));
        TestShard shard = await GoBackAsync(new Begin(use), Return.Restore, hours: 3);

        await RunHoursAsync(shard, 1);

        Assert.Equal([isFirstHeld, true], HoldsOf(shard));
    }

    [Theory]
    [InlineData(false, Return.Restore)]
    [InlineData(false, Return.PutBack)]
    [InlineData(true, Return.Restore)]
    [InlineData(true, Return.PutBack)]
    public async Task The_rounds_of_a_process_are_held_only_if_the_hour_names_their_bills(bool byHour, Return way)
    {
        Build = BuildOf(typeof(Rounds));
        TestShard shard = await GoBackAsync(new Begin(byHour ? Use.HourBesideStamp : Use.Stamp), way, hours: 3);

        await RunHoursAsync(shard, 3);

        Assert.Equal([byHour, byHour, byHour, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_later_item_of_a_fan_out_is_held_only_if_the_hour_names_it(bool hasChildren, bool byHour)
    {
        Build = BuildOf(typeof(Batches));
        Build.Add(typeof(Collector), "collector");
        TestShard shard = await GoBackAsync(new BeginBatch(hasChildren, byHour), Return.Restore, hours: 3);
        await RunAsync(shard, 1);
        Assert.Equal([false], HoldsOf(shard));

        shard.Paused = PausedQueues.None;
        var paid = new Settlement { Answer = new ServiceAnswer { Body = ByteString.CopyFromUtf8("\"paid\"") } };
        shard.End(Assert.Single(shard.Plan()), AttemptResult.Done() with { Settlement = paid });
        await RunAsync(shard, 1);

        Assert.Equal([byHour], HoldsOf(shard));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_child_is_in_doubt_only_if_the_hour_names_its_request(bool byHour)
    {
        Build = BuildOf(typeof(Batches));
        Build.Add(typeof(Collector), "collector");
        TestShard shard = await GoBackAsync(new BeginBatch(HasChildren: true, byHour, AtOnce: 2), Return.Restore, hours: 3);

        await RunAsync(shard, 1);

        Assert.Equal([false, byHour], HoldsOf(shard).Order());
    }

    private static long HourOf(DateTimeOffset time) => time.ToUnixTimeSeconds() / 3600;

    public sealed record Begin(Use Use);

    public sealed record Tick(Use Use, long Hour = 0);

    [MaySkipPeriods]
    public sealed record DeclaredTick;

    public sealed record BeginBatch(bool HasChildren, bool ByHour, int AtOnce = 1);

    public sealed record Pay(long Number);

    public sealed record Toll(long Number, DateTimeOffset? At = null, long Seconds = 0, string Text = "") : IRequest<string>;

    public sealed record NamedToll(long Number, long Hour) : IRequest<string>, IHasSubject
    {
        string IHasSubject.Subject => $"{Number}";
    }

    /// <summary>A chain of hourly timers.</summary>
    public sealed class ClockReader : Entity<Books>
    {
        private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
        private static readonly long ThirdHour = (long)(TestShard.Start / HourMs) + 3;

        public void Handle(Begin begin) =>
            SetTimer("bill", Hour, begin.Use == Use.Declared ? new DeclaredTick() : new Tick(begin.Use, NextHour(begin.Use)));

        public void Handle(DeclaredTick _) => Handle(new Tick(Use.Declared));

        public void Handle(Tick tick)
        {
            int number = ++State.Bills;
            Action bill = tick.Use switch
            {
                Use.Stamp => () => Call("cards", new Toll(number, Now)),
                Use.StampInSeconds => () => Call("cards", new Toll(number, Seconds: Now.ToUnixTimeSeconds())),
                Use.StampInText => () => Call("cards", new Toll(number, Text: $"Billed at {Now:O}, with thanks")),
                Use.StampInNestedJson => () => Call("cards", new Toll(number, Text: $$"""{"at":"{{Now:O}}"}""")),
                Use.RandomValue => () => Call("cards", new Toll(number, Now, Text: $"req-{Guid.NewGuid()}")),
                Use.HourAndStampInText => () => Call("cards", new Toll(0, Text: $"{HourOf(Now)} at {Now:O}")),
                Use.HourAndStampInWord => () => Call("cards", new Toll(0, Text: $"hour-{HourOf(Now)}/{Now:O}")),
                Use.Deadline => () => Call("cards", new Toll(number), new CallOptions { Deadline = Now.AddDays(1) }),
                Use.DateBesideSubject => () => Call("cards", new NamedToll(number, HourOf(Now))),
                Use.HourOfReceiver => () => Send<ClockReader>($"{HourOf(Now)}", new Pay(0)),
                Use.HourInNextTimer => () => Handle(new Pay(tick.Hour)),
                Use.HourDecides when HourOf(Now) < ThirdHour => () => State.Bills--,
                Use.HourDecides => () => Handle(new Pay(number)),
                _ => () => Call("cards", new Toll(HourOf(Now), Now)),
            };
            bill();
            Handle(new Begin(tick.Use));
        }

        public void Handle(Pay pay) => Call("cards", new Toll(pay.Number));

        public void Handle(Answer<Toll, string> _) => State.Paid++;

        public void Handle(Answer<NamedToll, string> _) => State.Paid++;

        private long NextHour(Use use) => use == Use.HourInNextTimer ? HourOf(Now) + 1 : 0;
    }

    public sealed class BatchesState : ProcessState
    {
        public BeginBatch Terms { get; set; } = new(HasChildren: false, ByHour: false);
    }

    /// <summary>Makes two requests after an hour, of which only the second may be named after the hour.</summary>
    public sealed class Batches : Process<BatchesState>
    {
        public void Handle(BeginBatch begin)
        {
            State.Terms = begin;
            MoveTo(Wait);
        }

        private Step Wait() => After(TimeSpan.FromHours(1), then: Bill);

        private Step Bill()
        {
            Toll[] tolls = [new(1, Now), new(State.Terms.ByHour ? HourOf(Now) : 2, Now)];
            return State.Terms.HasChildren
                ? RunAll<Collector>(tolls, then: Billed, atOnce: State.Terms.AtOnce)
                : CallAll("cards", tolls, then: Billed, atOnce: State.Terms.AtOnce);
        }

        private Step Billed(Answers<Toll, string> _) => End();
    }

    public sealed class CollectorState : ProcessState;

    public sealed class Collector : Process<CollectorState>
    {
        private Step Start(Toll toll) => Call("cards", toll, then: Paid);

        private Step Paid(Answer<Toll, string> answer) => EndWith(answer.Reply);
    }

    public sealed class RoundsState : ProcessState
    {
        public Use Use { get; set; }

        public int Bills { get; set; }
    }

    public sealed class Rounds : Process<RoundsState>
    {
        public void Handle(Begin begin)
        {
            State.Use = begin.Use;
            MoveTo(Wait);
        }

        public void Handle(Answer<Toll, string> _) => Assert.NotEqual(0, State.Bills);

        private Step Wait() => After(TimeSpan.FromHours(1), then: Bill);

        private Step Bill()
        {
            State.Bills++;
            Call("cards", new Toll(State.Use == Use.Stamp ? State.Bills : HourOf(Now), Now));
            return GoTo(Wait);
        }
    }
}
