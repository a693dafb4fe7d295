using ActorPhysics.Entities.Machine;
using ActorPhysics.Entities.Runtime;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.MonthlyLoans;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A loan pays a rate each month, or when it is asked to. After a put-back, it must pay none of them again.</summary>
public sealed class UndoneStepsTests : LoanHarness
{
    private const ulong MonthMs = 30 * 24 * HourMs;

    private static readonly ByteString Key = ByteString.CopyFromUtf8("loan/a");

    private TestShard _shard = new(EntityRequests.UndoneStepsVersion);

    public UndoneStepsTests() => Deploy(typeof(MonthlyLoan));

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
    public async Task An_import_that_is_run_again_holds_only_one_more_rate()
    {
        EntityCall line = await OpenAsync(rates: 9);
        await PayEarlyAsync(3);

        PutBack(line);
        PutBack(line);

        Assert.Equal(4, (await FinishAsync(months: 9)).Held);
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

        // The first rate of the later line is overdue.
        Assert.Equal((3, 3), await FinishAsync(months: isOfLaterLine ? 2 : 3));
    }

    [Fact]
    public async Task A_timeline_that_is_too_long_to_read_loses_no_rate()
    {
        EntityCall line = await OpenAsync(rates: 500);
        await RunAsync(_shard, HourMs);
        await PayEarlyAsync(400);

        PutBack(line);

        Assert.Equal((400, 400), await FinishAsync(months: 400));
    }

    [Fact]
    public async Task Rates_that_share_an_unread_event_are_all_held()
    {
        EntityCall line = await OpenAsync(rates: 300);
        Send(_shard, [.. Enumerable.Repeat(new Loans.Note(), 300)]);
        await RunAsync(_shard, HourMs);
        Send(_shard, [.. Enumerable.Repeat(new PayEarly(Rates: 40), 5)]);
        await RunAsync(_shard, 0, HourMs);

        PutBack(line);

        Assert.Equal((200, 200), await FinishAsync(months: 200));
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
        _shard = new TestShard(EntityRequests.UndoneStepsVersion, incarnation: 8) { Now = _shard.Now + (2 * HourMs) };

        PutBack(line);

        Assert.Equal((0, 3), await FinishAsync());
    }

    [Fact]
    public async Task A_shard_of_an_earlier_version_stores_no_steps()
    {
        _shard = new TestShard(EntityRequests.FirstRunsVersion);
        EntityCall line = await OpenAsync(rates: 3);
        await PayEarlyAsync(2);

        PutBack(line);

        Assert.Empty(PutBacksFeature.Find(_shard.Machine.Tables, Key.Span)!.UndoneSteps);
    }

    [Fact]
    public void No_rival_waits_are_applied_beside_a_replica_that_cannot_read_them() =>
        Assert.Equal(17, EntityRequests.VersionOf(_shard.RequestOf("loan/a", new Outcome { RivalWaits = new RivalWaits() })));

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

    private async Task PayEarlyAsync(int rates)
    {
        Send(_shard, [.. Enumerable.Repeat(new PayEarly(), rates)]);
        await RunAsync(_shard, 0, HourMs, HourMs);
    }

    private EntityCall Export() => new()
    {
        Key = Key,
        Message = new Message { Json = _shard.Machine.Tables.RowOf(Key.Span).State },
        Repair = new Repair { PutBack = _shard.Export("loan/a") },
    };

    private void PutBack(EntityCall line)
    {
        EntityRow row = _shard.Machine.Tables.RowOf(Key.Span);
        var now = DateTimeOffset.FromUnixTimeMilliseconds((long)_shard.Now);
        var repair = new StateRepair(Build, line.Clone(), marks: default, _shard.State.MachineVersion, now);
        (Outcome put, StoredState after) = repair.ApplyTo(new StoredState(row.State), row.Version);
        EntityRequest request = _shard.RequestOf("loan/a", put);
        put.State = after.Bytes;
        Assert.Equal(Verdict.Done, _shard.Apply(request));
    }

    /// <summary>Drops the rates that are held. Returns their number, and how many the wallet has got in all.</summary>
    private async Task<(long Held, long Paid)> FinishAsync(int months = 6)
    {
        long held = 0;
        for (int month = 0; month < months; month++)
        {
            await RunAsync(_shard, 0, MonthMs);
            held += _shard.ChangeDead(DeadLetterAction.Drop).Changed;
        }

        return (held, ((WalletState)Build.Require("wallet").Read("a", _shard.Machine.Tables.RowOf("wallet/a"u8).State)).Rates);
    }
}
