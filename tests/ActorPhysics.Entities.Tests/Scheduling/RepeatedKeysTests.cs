using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Rewinds;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.Loans;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Real handlers on a shard and on its backup, where the same work comes about in another way.</summary>
public sealed class RepeatedKeysTests : LoanHarness
{
    private const string Hourly = "0 * * * *";

    private readonly TestShard _shard = new(EntityVersions.Release07);
    private readonly TestShard _earlier = new(EntityVersions.Release05);

    [Theory]
    [InlineData(true, Hourly, 3)]
    [InlineData(false, Hourly, 1)]
    [InlineData(true, "0 0-23 * * *", 3)]
    public async Task A_scheduled_time_has_one_key_however_late_it_is_sent(bool catchesUp, string cron, int repeated)
    {
        await DeclareAsync(_shard, Hourly, catchesUp);
        TestShard restored = _shard.Restore(incarnation: 8);
        await DeclareAsync(_shard, cron, catchesUp);
        await DeclareAsync(restored, cron, catchesUp);

        await RunAsync(_shard, HourMs, HourMs, HourMs);
        await RunAsync(restored, 3 * HourMs);

        Assert.Equal(3, ChargesOf(_shard).Values.Distinct().Count());
        Assert.Equal(ChargesOf(_shard).TakeLast(repeated), ChargesOf(restored));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_step_has_one_key_whether_its_condition_or_its_delay_leads_to_it(bool holdsAtOnce)
    {
        Send(_shard, new Open(HasDelay: true));
        TestShard restored = _shard.Restore(incarnation: 8);

        await SignAsync(_shard, holdsAtOnce);
        await RunAsync(restored, 0, HourMs);

        Assert.Equal(Assert.Single(ChargesOf(_shard)), Assert.Single(ChargesOf(restored)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_step_that_a_client_has_brought_about_has_its_key_again_unless_a_client_does_so_anew(bool signsAgain)
    {
        var source = new TestShard(EntityVersions.Release07);
        Send(source, new Open(HasDelay: true), new Confirm());
        await RunAsync(source, 0);
        TestShard restored = source.Restore(incarnation: 8);
        restored.Wait(HourMs / 2);

        foreach (TestShard shard in signsAgain ? new[] { source, restored } : [source])
        {
            var sign = new EntityCall { Key = ByteString.CopyFromUtf8("loan/a"), Message = Encode(new Sign()) };
            await HandleAsync(shard, sign, new Origin { Caller = 1, Sequence = 1 });
        }

        await RunAsync(restored, HourMs);

        Assert.Equal(signsAgain, Assert.Single(ChargesOf(source)).Value != Assert.Single(ChargesOf(restored)).Value);
    }

    [Fact]
    public async Task An_edit_that_meets_a_condition_is_new_work()
    {
        var shard = new TestShard(EntityVersions.Release07);
        Send(shard, new Open(HasDelay: true), new Confirm());
        await RunAsync(shard, 0);
        ByteString before = shard.Machine.Tables.RowOf("loan/a"u8).State;
        ByteString signed = ByteString.CopyFromUtf8(before.ToStringUtf8().Replace("Signed\":false", "Signed\":true", StringComparison.Ordinal));
        var put = new EntityCall { Key = ByteString.CopyFromUtf8("loan/a"), Message = new Message { Json = signed }, Repair = new Repair() };
        var repair = new StateRepair(Build, put, marks: default, DateTimeOffset.FromUnixTimeMilliseconds((long)shard.Now));
        Outcome edit = repair.ApplyTo(new StoredState(before), version: 0).Outcome;
        EntityRequest request = shard.RequestOf("loan/a", edit);
        edit.State = signed;
        shard.Wait(5);

        Assert.Equal(Verdict.Done, shard.Apply(request));
        await RunAsync(shard, 0);

        Assert.Equal((1, 0), CallsOf(shard));
    }

    [Fact]
    public async Task A_clients_call_is_new_work_in_every_later_wait_of_a_restored_loop()
    {
        var source = new TestShard(EntityVersions.Release07);
        Send(source, new Collect());
        await RunAsync(source, 0);
        TestShard restored = source.Restore(incarnation: 8);
        await RunAsync(restored, 0, HourMs, HourMs);
        var note = new EntityCall { Key = ByteString.CopyFromUtf8("loan/a"), Message = Encode(new Note()) };

        for (ulong call = 1; call <= 3; call++)
        {
            await HandleAsync(source, note, new Origin { Caller = 1, Sequence = call });
        }

        await HandleAsync(restored, note, new Origin { Caller = 2, Sequence = 1 });

        Assert.Equal([true, true, false], ChargesOf(restored).Select(charge => ChargesOf(source)[charge.Key] == charge.Value));
    }

    [Fact]
    public async Task A_step_has_one_key_whichever_message_of_a_request_comes_last()
    {
        var twin = new TestShard(EntityVersions.Release07);
        Send(_shard, new Open(HasDelay: false), new Sign(), new Confirm());
        Send(twin, new Open(HasDelay: false), new Confirm(), new Note(), new Sign());

        await RunAsync(_shard, 0);
        await RunAsync(twin, 0);

        Assert.Equal(Assert.Single(ChargesOf(_shard)), Assert.Single(ChargesOf(twin)));
    }

    [Fact]
    public async Task A_request_after_a_restore_that_meets_a_condition_is_new_work()
    {
        Send(_shard, new Open(HasDelay: false));
        await RunAsync(_shard, 0);
        TestShard restored = _shard.Restore(incarnation: 8);
        restored.Wait(1);

        await SignAsync(_shard);
        await SignAsync(restored);

        Assert.NotEqual(Assert.Single(ChargesOf(_shard)), Assert.Single(ChargesOf(restored)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_step_that_a_build_has_lacked_keeps_its_key(bool hasDelay)
    {
        Send(_shard, new Open(hasDelay));
        await RunAsync(_shard, 0);
        Send(_shard, new Sign(), new Confirm());
        TestShard restored = _shard.Restore(incarnation: 8);
        await RunAsync(_shard, 0);

        Build = BuildOf(typeof(EarlierLoan));
        restored.Paused = PausedQueues.All;
        await DeliverAsync(restored, Assert.Single(restored.Plan()));
        await DeliverAsync(restored, Assert.Single(restored.Plan()));
        Build = BuildOf(typeof(Loan));
        await RunAsync(restored, 1);

        Assert.Equal(Assert.Single(ChargesOf(_shard)), Assert.Single(ChargesOf(restored)));
    }

    [Fact]
    public async Task A_process_of_the_earlier_version_keeps_its_keys_in_its_later_waits_too()
    {
        var earlier = new TestShard(EntityVersions.Release05);
        Send(earlier, new Open(HasDelay: true));
        await RunAsync(earlier, 0);
        Send(earlier, new Open(HasDelay: true));
        TestShard restored = earlier.Restore(incarnation: 8);
        restored.Raise(EntityVersions.Release07);

        await RunAsync(earlier, 0, HourMs);
        await RunAsync(restored, 0, HourMs);

        Assert.Equal(Assert.Single(ChargesOf(earlier)), Assert.Single(ChargesOf(restored)));
    }

    [Fact]
    public async Task A_process_of_the_earlier_version_has_certain_keys_from_its_first_wait_after_the_upgrade()
    {
        Send(_earlier, new Open(HasDelay: true));
        await RunAsync(_earlier, 0);
        _earlier.Raise(EntityVersions.Release07);
        Send(_earlier, new Open(HasDelay: true));
        await RunAsync(_earlier, 0);
        TestShard restored = _earlier.Restore(incarnation: 8);

        await SignAsync(_earlier);
        await RunAsync(restored, HourMs, HourMs);

        Assert.Equal(ChargesOf(_earlier), ChargesOf(restored));
        Assert.Equal((1, 0), CallsOf(restored));
    }

    [Fact]
    public async Task An_imported_timer_repeats_its_key_in_another_cluster()
    {
        _shard.Commit("loan/a", TestShard.Setting(
            new TimerRow { Name = "bill", Due = TestShard.Start + 1, Message = Encode(new PayAll("a")) }));
        var other = new TestShard(EntityVersions.Release07, incarnation: 8);
        other.Wait(HourMs);
        other.PutBack([_shard.Export("loan/a")]);

        await RunAsync(_shard, 1);
        await RunAsync(other, 0);

        Assert.Equal(Assert.Single(ChargesOf(_shard)), Assert.Single(ChargesOf(other)));
    }

    [Fact]
    public async Task A_step_has_one_key_whichever_answer_leads_to_it()
    {
        Send(_shard, new Compare());
        await RunAsync(_shard, 0);
        TestShard restored = RestoreAndUpgrade(_shard);

        Assert.Equal(await ChargeAfterAsync(_shard, "east"), await ChargeAfterAsync(restored, "west"));

        async Task<EffectId> ChargeAfterAsync(TestShard shard, string bank)
        {
            shard.Paused = PausedQueues.All.With(bank, isPaused: false);
            var answered = new Settlement { Answer = new ServiceAnswer { Body = ByteString.CopyFromUtf8("1") } };
            shard.End(Assert.Single(shard.Plan()), new AttemptResult(answered, DeliveryOutcome.Delivered));
            await RunAsync(shard, 0);
            return Assert.Single(OwedListing.ReadPending(shard.Machine.Tables, "cards")).Id;
        }
    }

    [Fact]
    public async Task Calls_with_subjects_keep_their_keys_in_another_set_and_order()
    {
        var twin = new TestShard(EntityVersions.Release07);
        Send(_shard, new PayAll("abc"));
        Send(twin, new PayAll("dcb"));

        await RunAsync(_shard, 0);
        await RunAsync(twin, 0);

        KeyValuePair<string, ByteString>[] books = [.. ChargesOf(_shard).Union(ChargesOf(twin))];
        Assert.Equal((4, 4), (books.Length, books.DistinctBy(each => each.Value).Count()));
    }

    [Fact]
    public void The_earlier_release_can_go_on_with_a_job_that_has_no_stored_start()
    {
        var next = new ContinueJob<Pay>(new StartJob<Pay>(new Pay("fee")), "a", DateTimeOffset.UnixEpoch, TimeSpan.Zero);

        object read = new Handler(typeof(EarlierContinueJob)).Decode(new Handler(next.GetType()).Encode(next));

        Assert.Equal(new EarlierContinueJob(next.Job, next.After, next.BeganAt, next.Pause), read);
    }

    private static Dictionary<string, ByteString> ChargesOf(TestShard shard) => OwedListing
        .ReadPendingOf(shard.Machine.Tables, ByteString.CopyFromUtf8("loan/a"))
        .ToDictionary(item => item.Call.Message.Json.ToStringUtf8(), item => item.Id, StringComparer.Ordinal);

    private static TestShard RestoreAndUpgrade(TestShard shard, ulong afterMs = 0)
    {
        TestShard restored = shard.Restore(incarnation: 8);
        restored.Wait(afterMs);
        restored.Raise(EntityVersions.Release07);
        return restored;
    }

    private static (long Pending, long Held) CallsOf(TestShard shard) => (shard.Queue("cards").Pending, shard.Queue("cards").Dead);

    private async Task DeclareAsync(TestShard shard, string times, bool catchesUp)
    {
        Build = BuildOf(typeof(Loan));
        var schedule = new Schedule { Cron = times, TimeZone = "UTC" };
        Build.AddSchedule("fee", new DeclaredSchedule(schedule, typeof(Loan), time => ("a", new Pay($"{time:HH}")), catchesUp));
        EntityType type = Build.Require(typeof(ScheduleEntity));
        var declare = new DeclareSchedule(times, "UTC", DateTimeOffset.MaxValue);
        await HandleAsync(shard, new EntityCall { Key = type.KeyOf("fee"), Message = type.HandlerOf(declare).Encode(declare) }, new Origin());
    }

    private async Task SignAsync(TestShard shard, bool beforePendingWork = false)
    {
        object[] messages = [new Sign(), new Confirm()];
        foreach (object message in beforePendingWork ? messages : [])
        {
            await HandleAsync(shard, new EntityCall { Key = ByteString.CopyFromUtf8("loan/a"), Message = Encode(message) }, new Origin());
        }

        Send(shard, messages);
        await RunAsync(shard, 0);
    }

    internal sealed record EarlierContinueJob(StartJob<Pay> Job, string? After, DateTimeOffset BeganAt, TimeSpan Pause);
}
