using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Copying;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>An entity is deleted with more timers than several steps remove. The job reaches the one named "z" last.</summary>
public sealed class TimerCancellationTests
{
    private const string Entity = "t/many";

    private TestShard _shard = TestHandoff.NewShard(group: 1, KeyRange.All);

    public TimerCancellationTests()
    {
        foreach (int[] names in Enumerable.Range(0, 5000).Chunk(200))
        {
            _shard.Commit(Entity, TestShard.Setting([.. names.Select(name => TestShard.Timer($"{name}", TestShard.Start + 60_000))]));
        }

        _shard.Commit(Entity, TestShard.Setting(TestShard.Timer("z", TestShard.Start + 1)));
    }

    [Fact]
    public void No_timer_is_shown_or_fires_before_the_job_reaches_it_also_after_a_restart()
    {
        _shard.Commit(Entity, new Outcome { Deleted = true });
        _shard = _shard.Restart();
        Assert.Empty(TimerRows.ReadAll(_shard.Machine.Tables, "t/many"u8));

        _shard.Wait(1);

        Assert.Equal(0, _shard.Machine.Tables.Catalog.Rows[0].FiredTimers);
        Assert.Equal(0, TimersAfterJob());
    }

    [Fact]
    public void A_firing_under_way_does_not_bring_the_entity_back()
    {
        _shard.Wait(1);
        Attempt firing = Assert.Single(_shard.Plan());

        _shard.Commit(Entity, new Outcome { Deleted = true });

        Assert.Equal(Verdict.TimerGone, _shard.Handle(firing));
    }

    [Fact]
    public void The_timers_of_the_entitys_next_life_stay()
    {
        _shard.Commit(Entity, new Outcome { Deleted = true });
        _shard.Commit(Entity, TestShard.Setting(TestShard.Timer("y", TestShard.Start + 9), TestShard.Timer("z", TestShard.Start + 5)));

        Assert.Equal(2, TimersAfterJob());
        _shard.Wait(5);
        Assert.Equal(Verdict.Done, _shard.Handle(Assert.Single(_shard.Plan())));
    }

    [Fact]
    public void A_new_timer_does_not_wait_a_round_trip_for_each_overdue_one_that_was_cancelled()
    {
        _shard.Wait(60_000);
        Assert.Equal(5001, TimersAfterJob());
        _shard.Commit(Entity, new Outcome { Deleted = true });
        _shard.Commit(Entity, TestShard.Setting(TestShard.Timer("new", _shard.Now)));
        _shard.Wait(0);
        ulong before = _shard.State.Applied.Index.Value;

        Assert.Equal("new", Assert.Single(_shard.Plan()).Item.Call.Origin.Timer);

        Assert.InRange(_shard.State.Applied.Index.Value - before, 1UL, 200UL);
    }

    [Fact]
    public void A_corrected_clock_sets_no_void_timer_again()
    {
        _shard.Wait(0);
        _shard.Now += 3_600_000;
        _shard.Commit(Entity, TestShard.Setting(new TimerRow(TestShard.Timer("z", _shard.Now + 1000)) { SetAt = _shard.Now }));
        _shard.Commit(Entity, new Outcome { Deleted = true });
        _shard.Machine.OnTimeRewound(new LogTime(TestShard.Start));

        while (_shard.Machine.NextDue == default)
        {
            _shard.Machine.OnEntryOfTime(new(default, default, new LogTime(TestShard.Start)) { MachineVersion = EntityMachine.Definition.Version });
        }

        Assert.Equal(0, _shard.Machine.Tables.Catalog.Rows[0].Timers);
    }

    [Theory]
    [InlineData(false, false, 1)]
    [InlineData(true, false, 0)]
    [InlineData(true, true, 0)]
    public void Only_an_erasure_takes_the_dead_letters(bool erases, bool isSetAgain, int deadLetters)
    {
        _shard.Wait(1);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("Failed."));
        _shard.Plan();

        _shard.Commit(Entity, new Outcome { Deleted = true, Erases = erases });
        _shard.Commit(Entity, isSetAgain ? TestShard.Setting(TestShard.Timer("z", TestShard.Start + 9)) : new Outcome());
        _shard.Commit(Entity, new Outcome { Deleted = true });

        Assert.Equal(0, TimersAfterJob());
        Assert.Equal(deadLetters, _shard.Machine.ReadDead().Count());
    }

    private long TimersAfterJob()
    {
        while (_shard.Machine.NextDue <= new LogTime(_shard.Now))
        {
            _shard.Wait(0);
        }

        return _shard.Machine.Tables.Catalog.Rows[0].Timers;
    }
}
