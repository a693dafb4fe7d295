using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka.Persistence;

namespace ActorPhysics.Akka.Tests.Persistence;

public sealed class WindowedReplayTests
{
    [Fact]
    public async Task Large_rows_come_a_few_at_a_time_and_none_is_missed_in_a_long_gap()
    {
        var large = new RecordsAppended(1, JournalSequence.First, [new JournalRecord(new byte[1024 * 1024], guarded: false)]);
        int[] stored = [777, .. Enumerable.Range(10_000_000, 100)];
        List<int> rowsPerQuery = [], seen = [];
        var replay = new WindowedReplay((from, to, visit) =>
        {
            int[] rows = Array.FindAll(stored, number => number >= from && number <= to);
            rowsPerQuery.Add(rows.Length);
            Array.ForEach(rows, number => visit(new Persistent(large, number)));
            return Task.CompletedTask;
        });

        await replay.RunAsync(1, stored[^1], message => seen.Add((int)message.SequenceNr));

        Assert.Equal(stored, seen);
        Assert.InRange(rowsPerQuery.Max(), 1, 8);
        Assert.InRange(rowsPerQuery.Count, 1, 60);
    }
}
