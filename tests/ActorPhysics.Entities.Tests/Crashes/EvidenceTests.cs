using ActorPhysics.Entities.Crashes;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Crashes;

public sealed class EvidenceTests
{
    private const ulong Build = 7;

    private static readonly Work Bad = WorkOf("bad");
    private static readonly Work Good = WorkOf("good");

    private CrashRecord _evidence = new(Build);
    private ulong _ends;

    [Theory]
    [InlineData(nameof(Sign.FillsStack), 2)]
    [InlineData(nameof(Sign.Unhandled), 2)]
    [InlineData(nameof(Sign.FillsHeap), 2)]
    [InlineData(nameof(Sign.Sudden), 3)]
    [InlineData(nameof(Sign.Lasting), 12)]
    public void The_worse_the_sign_the_fewer_ends_set_work_aside(string sign, int ends)
    {
        End(ends - 1, (Bad, Enum.Parse<Sign>(sign)));
        Assert.False(IsSetAside(Bad));

        End(1, (Bad, Enum.Parse<Sign>(sign)));
        Assert.True(IsSetAside(Bad));
    }

    [Fact]
    public void Work_that_merely_ran_at_many_kills_is_only_suspect()
    {
        End(50, (Good, Sign.Running));

        Assert.Equal(new Charge(Good, Scope.Request, Points: 0), _evidence.Against(Good));
    }

    [Fact]
    public void Work_beside_a_worse_one_gets_no_points()
    {
        End(20, (Good, Sign.Sudden), (Bad, Sign.FillsStack));

        Assert.Equal(0, _evidence.Against(Good)!.Points);
    }

    [Fact]
    public void A_hot_call_that_finishes_between_kills_is_never_set_aside()
    {
        for (int kill = 0; kill < 20; kill++)
        {
            End(1, (Good, Sign.Sudden));
            Assert.False(IsSetAside(Good));
            _evidence = _evidence.Acquit(Good, nowMs: 0);
        }

        Assert.Null(_evidence.Against(Good));
    }

    [Fact]
    public void Other_requests_that_finish_do_not_clear_the_bad_one()
    {
        End(1, (Bad, Sign.FillsStack));
        _evidence = _evidence.Acquit(Good, nowMs: 0).Acquit(Bad with { Content = 1 }, nowMs: 0);
        End(1, (Bad, Sign.FillsStack));

        Assert.True(IsSetAside(Bad));
    }

    [Fact]
    public void One_request_sets_nothing_else_aside_however_often_it_crashes()
    {
        End(20, (Bad, Sign.FillsStack));

        Assert.Equal([new Charge(Bad, Scope.Request, CrashRecord.Proof)], _evidence.Proven);
    }

    [Fact]
    public void A_call_that_differs_each_time_is_set_aside_for_its_entity()
    {
        for (ushort content = 1; content <= 4; content++)
        {
            Assert.False(IsSetAside(Bad));
            End(1, (Bad with { Content = content }, Sign.FillsStack));
        }

        Assert.True(IsSetAside(Bad));
        Assert.False(IsSetAside(Good));
        Assert.False(IsSetAside(Bad with { Name = "Other" }));
    }

    [Fact]
    public void A_handler_that_crashes_for_every_entity_is_set_aside_for_its_type_until_the_named_entity_is_retried()
    {
        for (int id = 0; id < 8; id++)
        {
            Assert.False(IsSetAside(Good));
            End(1, (WorkOf($"{id}"), Sign.FillsStack));
        }

        Assert.True(IsSetAside(Good));
        Assert.False(IsSetAside(Good with { Entity = ByteString.CopyFromUtf8("other/good") }));
        Assert.Empty(_evidence.Pardon(_evidence.Proven[0].Work.Entity, nowMs: 0).Proven);
    }

    [Fact]
    public void A_kill_counts_once_however_many_handlers_were_blocked()
    {
        End(5, [.. Enumerable.Range(0, 30).Select(id => (WorkOf($"{id}"), Sign.Lasting))]);

        Assert.Equal(5, _evidence.Against(Good)!.Points);
    }

    [Fact]
    public void Another_build_runs_the_work_and_passes_the_evidence_on()
    {
        End(2, (Bad, Sign.FillsStack));

        CrashRecord mended = Sent(_evidence, new CrashRecord(Build + 1));

        Assert.Null(mended.Against(Bad));
        Assert.Single(Sent(mended.Acquit(Bad, nowMs: 0), new CrashRecord(Build)).Proven);
    }

    [Fact]
    public void A_pardon_wins_in_either_order_and_a_repeated_merge_changes_nothing()
    {
        End(2, (Bad, Sign.FillsStack));
        CrashRecord pardoned = _evidence.Pardon(Bad.Entity, nowMs: 0);

        Assert.Same(_evidence, Sent(_evidence, _evidence));
        Assert.Same(pardoned, Sent(_evidence, pardoned));
        Assert.Null(Sent(pardoned, _evidence).Against(Bad));
    }

    [Fact]
    public void Only_what_is_set_aside_outlasts_time_and_other_incidents()
    {
        End(2, (Bad, Sign.FillsStack));
        _evidence = _evidence.Merge(Enumerable.Range(100, 1000).Select(end => new Incident((ulong)end, Build, Good, 0, TimeMs: 1)), nowMs: 1);
        Assert.Equal(CrashRecord.MaxIncidents, _evidence.Incidents.Length);

        _evidence = _evidence.Merge([], 2 * CrashRecord.LifetimeMs);
        Assert.Equal([Bad, Bad], _evidence.Incidents.Select(each => each.Work));

        Assert.Empty(_evidence.Pardon(Bad.Entity, 2 * CrashRecord.LifetimeMs).Merge([], 3 * CrashRecord.LifetimeMs).Incidents);
    }

    [Fact]
    public void Only_the_start_of_a_trial_is_sudden_and_only_growth_fills_the_heap()
    {
        var trial = new Conduct(IsTrial: true);
        var plain = new Conduct(IsTrial: false);

        Assert.Equal(Sign.Sudden, trial.After(Conduct.SuddenMs - 1, 0, 0).SignWhileBusy);
        Assert.Equal(Sign.Lasting, trial.After(Conduct.SuddenMs, 0, 0).SignWhileBusy);
        Assert.Equal(Sign.Running, plain.After(1, heapBefore: 0.8f, heap: 0.9f).SignWhileBusy);
        Assert.Equal(Sign.FillsHeap, plain.After(1, 0.2f, 0.4f).After(1, 0.4f, 0.6f).SignWhileBusy);
    }

    internal static Work WorkOf(string id) => new(WorkKind.Handler, ByteString.CopyFromUtf8($"catalog/{id}"), "Rebuild", Content: 0);

    private static CrashRecord Sent(CrashRecord from, CrashRecord to) =>
        to.Merge(Incident.AllIn(CrashEvidence.Parser.ParseFrom(from.Encode())), nowMs: 0);

    private bool IsSetAside(Work work) => _evidence.Against(work) is { IsProven: true };

    private void End(int times, params (Work, Sign)[] running)
    {
        for (int i = 0; i < times; i++)
        {
            _evidence = _evidence.Merge(Incident.AllOf(++_ends, Build, running, nowMs: 0), nowMs: 0);
        }
    }
}
