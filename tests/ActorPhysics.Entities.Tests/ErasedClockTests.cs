using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Events;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests;

public sealed class ErasedClockTests
{
    [Fact]
    public void A_history_knows_the_clock_of_each_erased_event_at_every_step_of_a_large_erasure()
    {
        const int Step = ErasuresFeature.RowsPerStep;
        var shard = new TestShard(EntityVersions.Release06);
        shard.Commit("t/a", new Outcome { Events = { Enumerable.Repeat(new Message { Name = "event" }, (2 * Step) + 100) } });
        int[] numbers = [1, Step, Step + 1, 2 * Step, (2 * Step) + 1, (2 * Step) + 100];
        uint[] hashes = [.. numbers.Select(number => ErasedEvents.HashOfClock(ReadFrom(number).Events[0].Clock))];

        shard.Commit("t/a", new Outcome { Deleted = true, Erases = true });

        for (int step = 0; step < 3; step++, shard.Wait(1))
        {
            Assert.Equal(hashes, numbers.Select(number => ReadFrom(number).ErasedClock));
            Assert.Equal("", Assert.Single(ReadFrom(1).Events).Event.Name);
        }

        Assert.True(shard.Machine.Tables.Erasures.IsEmpty);

        HistoryPage ReadFrom(int number) => EventRows.ReadHistory(shard.Machine.Tables, "t/a"u8, new ReadHistory { After = number - 1 });
    }
}
