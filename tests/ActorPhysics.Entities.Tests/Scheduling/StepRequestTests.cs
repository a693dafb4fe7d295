using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.MonthlyLoans;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A loan pays a rate each month, or when it is asked to. After a put-back, it must pay none of them again.</summary>
public sealed class StepRequestTests : LoanHarness
{
    private const ulong MonthMs = 30 * 24 * HourMs;

    private static readonly ByteString Key = ByteString.CopyFromUtf8("loan/a");

    private TestShard _shard = new(EntityVersions.Release06);
    private ulong _clients;
    private long _heldCharges;

    public StepRequestTests() => Deploy(typeof(MonthlyLoan));

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(1, true)]
    [InlineData(3, true)]
    public async Task Exactly_the_rates_that_were_paid_early_are_held(int early, bool neverWaits)
    {
        EntityCall line = await OpenAsync(rates: 5);
        await RunAsync(_shard, neverWaits ? 0 : HourMs);
        await PayEarlyAsync(early);

        PutBack(line);

        Assert.Equal((early, 5), await FinishAsync());
        Assert.Equal(0, _heldCharges);
    }

    [Fact]
    public async Task Rates_from_before_the_backup_cause_no_hold()
    {
        await OpenAsync(rates: 6);
        await RunAsync(_shard, HourMs, MonthMs, MonthMs + 123);
        EntityCall line = Export();
        await PayEarlyAsync(2);

        PutBack(line);

        Assert.Equal((2, 6), await FinishAsync());
    }

    [Fact]
    public async Task Rates_that_were_paid_on_time_are_held_once()
    {
        EntityCall line = await OpenAsync(rates: 8);
        await RunAsync(_shard, HourMs, MonthMs, MonthMs, MonthMs, HourMs);

        PutBack(line);

        Assert.Equal((3, 8), await FinishAsync(months: 8));
    }

    [Fact]
    public async Task Many_events_of_the_application_cause_no_hold()
    {
        EntityCall line = await OpenAsync(rates: 3);
        await PayEarlyAsync(1);
        Send(_shard, [.. Enumerable.Repeat(new Loans.Note(), 300)]);
        await RunAsync(_shard, 0);

        PutBack(line);

        Assert.Equal((1, 3), await FinishAsync());
    }

    [Fact]
    public async Task An_import_that_is_run_again_holds_no_further_rate()
    {
        EntityCall line = await OpenAsync(rates: 9);
        await PayEarlyAsync(3);

        PutBack(line);
        PutBack(line);

        Assert.Equal((3, 9), await FinishAsync(months: 9));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_loan_that_has_removed_itself_without_a_wait_pays_no_rate_again(bool isErased, bool beginsAnew)
    {
        EntityCall line = await OpenAsync(rates: 3);
        await PayEarlyAsync(3);
        if (isErased)
        {
            _shard.Commit("loan/a", new Outcome { Deleted = true, Erases = true });
        }

        if (beginsAnew)
        {
            await OpenAsync(rates: 1);
        }

        PutBack(line);

        Assert.Equal((3, 3), await FinishAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_second_put_back_forgets_no_rate(bool isOfLaterLine)
    {
        EntityCall line = await OpenAsync(rates: 9);
        await PayEarlyAsync(3);
        PutBack(line);
        await RunAsync(_shard, 0);
        line = isOfLaterLine ? Export() : line;
        await RunAsync(_shard, MonthMs);
        _shard.ChangeDead(DeadLetterAction.Drop);

        PutBack(line);

        Assert.Equal((3, 4), await FinishAsync(months: 4));
    }

    [Fact]
    public async Task A_long_timeline_loses_no_rate()
    {
        EntityCall line = await OpenAsync(rates: 500);
        await RunAsync(_shard, HourMs);
        await PayEarlyAsync(400);

        PutBack(line);

        Assert.Equal((400, 400), await FinishAsync(months: 400));
    }

    [Fact]
    public async Task Rates_that_share_an_event_are_all_held()
    {
        EntityCall line = await OpenAsync(rates: 300);
        Send(_shard, [.. Enumerable.Repeat(new Loans.Note(), 300)]);
        await RunAsync(_shard, HourMs);
        Send(_shard, [.. Enumerable.Repeat(new PayEarly(Rates: 40), 5)]);
        await RunAsync(_shard, 0, HourMs);

        PutBack(line);

        Assert.Equal((200, 202), await FinishAsync(months: 202));
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(2, 1)]
    public async Task Rates_of_a_step_that_was_renamed_since_are_held(int underFormerName, int underNewName)
    {
        EntityCall line = await OpenAsync(rates: 9);
        await PayEarlyAsync(underFormerName);
        Deploy(typeof(RenamedLoan));
        await PayEarlyAsync(underNewName);

        PutBack(line);

        Assert.Equal((3, 6), await FinishAsync());
    }

    [Fact]
    public async Task Undone_steps_of_another_kind_cause_no_hold()
    {
        EntityCall line = await OpenAsync(rates: 3);
        Send(_shard, new Suspend(), new Suspend(), new Suspend());
        await RunAsync(_shard, 0, HourMs);

        PutBack(line);

        Assert.Equal((0, 3), await FinishAsync());
    }

    [Fact]
    public async Task A_loan_that_moves_to_another_cluster_pays_all_its_rates_there()
    {
        EntityCall line = await OpenAsync(rates: 3);
        _shard = new TestShard(EntityVersions.Release06, incarnation: 8) { Now = _shard.Now + (2 * HourMs) };

        PutBack(line);

        Assert.Equal((0, 3), await FinishAsync());
    }

    [Fact]
    public async Task Rates_that_a_faulty_build_has_paid_too_soon_are_held()
    {
        EntityCall line = await OpenAsync(rates: 6);
        Send(_shard, new Break(Flaw.Hurries));
        await PayEarlyAsync(1);
        await RunAsync(_shard, HourMs, HourMs);

        PutBack(line);

        Assert.Equal((4, 6), await FinishAsync());
        Assert.Equal(0, _heldCharges);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Charges_that_a_detour_has_given_other_keys_are_held_after_each_put_back(int putBacks)
    {
        EntityCall line = await PayThreeOnDetourAsync();

        for (int i = 0; i < putBacks; i++)
        {
            _heldCharges = 0;
            PutBack(line);
            Assert.Equal((3, 3), await FinishAsync(months: 3));
            Assert.Equal(2, _heldCharges);
        }

        await FinishAsync(months: 3);
        Assert.Equal(2, _heldCharges);
    }

    [Fact]
    public async Task A_request_that_is_forced_gets_no_key_that_a_detour_has_used()
    {
        PutBack(await PayThreeOnDetourAsync());
        Assert.Equal((3, 3), await FinishAsync(months: 3));

        // The fifth rate has the place of the detour's third.
        Assert.Equal((0, 4), await FinishAsync(months: 1));
        await RunAsync(_shard, MonthMs);
        Assert.Equal(2, _shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);

        Assert.Equal((0, 6), await FinishAsync(months: 1));
        Assert.Equal(6, SentTo("mail").DistinctBy(item => item.Id).Count());
    }

    [Fact]
    public async Task A_put_back_that_is_taken_back_leaves_nothing_undone()
    {
        EntityCall earlier = await OpenAsync(rates: 9);
        await PayEarlyAsync(3);
        EntityCall later = Export();

        PutBack(earlier);
        PutBack(later);
        await RunAsync(_shard, 0);
        await PayEarlyAsync(3);

        Assert.Equal((0, 7), await FinishAsync(months: 1));
        Assert.Equal(7, SentTo("mail").Length);
    }

    [Fact]
    public async Task A_held_request_names_the_undone_one_and_goes_out_when_it_is_forced()
    {
        EntityCall line = await PayThreeOnDetourAsync();
        PutBack(line);
        await RunAsync(_shard, 0, MonthMs);
        _shard.ChangeDead(DeadLetterAction.Drop);
        await RunAsync(_shard, MonthMs);

        EffectId firstKey = EffectIds.Decode(SentTo("cards")[1].Id);
        string reason = OwedListing.ReadDead(_shard.Machine.Tables).Single(letter => letter.Effect.Destination == "cards").Reason;
        Assert.Matches($"Held: it repeats a request of 20.*Z with the key {firstKey} that a put-back has undone", reason);
        Assert.Equal(3, _shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
        await RunAsync(_shard, 0);
        Assert.Equal((0, 4), await FinishWithoutAuditAsync(months: 0));
    }

    [Fact]
    public async Task A_clients_call_is_new_work_unless_its_subject_was_undone()
    {
        EntityCall line = await OpenAsync(rates: 5);
        await RunAsync(_shard, HourMs);
        await PayEarlyAsync(3);
        PutBack(line);
        await RunAsync(_shard, 0);

        await CallAsClientAsync(new PayEarly());

        Assert.Equal((1, 0), (_shard.Queue("cards").Dead, _shard.Queue("mail").Dead));
        await FinishAsync();
        Assert.Equal(3, _heldCharges);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_rate_of_a_wait_from_the_last_release_is_charged_under_a_second_key(bool paysAfterUpgrade)
    {
        _shard = new TestShard(EntityVersions.Release05);
        await OpenAsync(rates: 9);
        await RunAsync(_shard, HourMs);
        EntityCall line = Export();
        for (int rate = 0; rate < 4; rate++)
        {
            if (paysAfterUpgrade && rate == 0)
            {
                _shard.Raise(EntityVersions.Release06);
            }

            await CallAsClientAsync(new PayEarly());
            await RunAsync(_shard, HourMs);
        }

        _shard.Raise(EntityVersions.Release06);

        PutBack(line);

        Assert.Equal(9, (await FinishAsync(months: 9)).Paid);
        Assert.InRange(_heldCharges, 4, 5);
    }

    [Fact]
    public async Task An_erasure_removes_the_rows_of_many_requests_and_keeps_later_ones()
    {
        await OpenAsync(rates: 900);
        await RunAsync(_shard, HourMs);
        Send(_shard, [.. Enumerable.Repeat(new PayEarly(Rates: 40), 20)]);
        await RunAsync(_shard, 0);

        // Each of a step's three requests has two rows, and the two without a subject have a third for their content.
        Assert.Equal(800 * ((3 * 2) + 2), CountRows());

        _shard.Commit("loan/a", new Outcome { Deleted = true, Erases = true });
        var step = new Message { Name = StepItems.EnteredEvent };
        _shard.Commit("loan/a", new Outcome { Events = { step }, Sends = { TestShard.Call("cards") } });
        await RunAsync(_shard, 1, 1, 1);

        Assert.Equal(3, CountRows());
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(9, 1)]
    public async Task A_call_that_only_its_round_names_is_logged_once(int early, int lines)
    {
        await OpenAsync(rates: 12);
        await RunAsync(_shard, HourMs);

        await PayEarlyAsync(early);

        Assert.Equal(lines, Log.Count);
        Assert.All(Log, line => Assert.Contains("calls 'mail' (Rate) in a loop", line, StringComparison.Ordinal));
    }

    private void Deploy(Type loan)
    {
        Build = BuildOf(loan);
        Build.Add(typeof(Wallet), "wallet");
    }

    /// <summary>Returns its line from before the first rate's wait.</summary>
    private async Task<EntityCall> OpenAsync(int rates)
    {
        Send(_shard, new Open(rates));
        await RunAsync(_shard, 0);
        return Export();
    }

    private async Task<EntityCall> PayThreeOnDetourAsync()
    {
        EntityCall line = await OpenAsync(rates: 9);
        Send(_shard, new Break(Flaw.TakesDetour), new PayEarly(Rates: 3));
        await RunAsync(_shard, 0, HourMs, HourMs, HourMs, HourMs);
        return line;
    }

    private async Task PayEarlyAsync(int rates)
    {
        Send(_shard, [.. Enumerable.Repeat(new PayEarly(), rates)]);
        await RunAsync(_shard, 0, HourMs, HourMs);
    }

    private EntityCall Export()
    {
        _shard.Wait(1);
        return new EntityCall
        {
            Key = Key,
            Message = new Message { Json = _shard.Machine.Tables.RowOf(Key.Span).State },
            Repair = new Repair { PutBack = _shard.Export("loan/a"), AsOf = _shard.Now },
        };
    }

    private Task CallAsClientAsync(object request) =>
        HandleAsync(_shard, new EntityCall { Key = Key, Message = Encode(request) }, new Origin { Caller = ++_clients, Sequence = 1 });

    private int CountRows()
    {
        int rows = 0;
        for (StoreCursor row = _shard.Machine.Tables.Scan(EntityTable.StepRequests); row.MoveNext();)
        {
            rows++;
        }

        return rows;
    }

    /// <summary>No provider answers here, so every call that was not held is still pending.</summary>
    private OwedItem[] SentTo(string queue) =>
    [
        .. OwedListing.ReadPendingOf(_shard.Machine.Tables, Key)
            .Where(item => item.Queue == queue && item.HeldAs.IsEmpty)
            .OrderBy(item => item.Number),
    ];

    private void AssertOneKeyForEachRate() =>
        Assert.All(SentTo("cards").GroupBy(item => item.Call.Message.Json), rate => Assert.Single(rate.DistinctBy(item => item.Id)));

    private void PutBack(EntityCall line)
    {
        EntityRow row = _shard.Machine.Tables.RowOf(Key.Span);
        var now = DateTimeOffset.FromUnixTimeMilliseconds((long)_shard.Now);
        var repair = new StateRepair(Build, line.Clone(), marks: default, now);
        (Outcome put, StoredState after) = repair.ApplyTo(new StoredState(row.State), row.Version);
        EntityRequest request = _shard.RequestOf("loan/a", put);
        put.State = after.Bytes;
        Assert.Equal(Verdict.Done, _shard.Apply(request));
    }

    /// <summary>Drops all that is held. Returns the number of held messages, and how many the wallet has got in all.</summary>
    private async Task<(long Held, long Paid)> FinishAsync(int months = 6)
    {
        (long Held, long Paid) result = await FinishWithoutAuditAsync(months);
        AssertOneKeyForEachRate();
        return result;
    }

    private async Task<(long Held, long Paid)> FinishWithoutAuditAsync(int months)
    {
        long held = 0;
        for (int month = 0; month < months; month++)
        {
            await RunAsync(_shard, 0, MonthMs);
            held += _shard.Queue(OwedQueues.Messages).Dead;
            _heldCharges += _shard.Queue("cards").Dead;
            _shard.ChangeDead(DeadLetterAction.Drop);
        }

        return (held, ((WalletState)Build.Require("wallet").Read("a", _shard.Machine.Tables.RowOf("wallet/a"u8).State)).Rates);
    }
}
