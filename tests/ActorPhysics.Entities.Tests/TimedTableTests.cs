using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Testing;

namespace ActorPhysics.Entities.Tests;

public sealed class TimedTableTests
{
    private readonly CountingTable _disk = new();
    private readonly StateStore _store;
    private readonly TimedTable _table;

    public TimedTableTests()
    {
        _store = new StateStore(_disk, count: 0, sizeBytes: 0);
        _table = new TimedTable(_store, EntityTable.Sweeps, origin: null);
    }

    /// <param name="disorder">How far a new key may lie before earlier ones.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(40)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Keys_leave_in_order_whether_they_are_on_disk_or_wait_for_it(int disorder)
    {
        var random = new Random(disorder);
        SortedSet<ulong> expected = [];
        for (int step = 100; step < 20_000; step++)
        {
            ulong time = (ulong)(step - random.Next(disorder));
            if (expected.Add(time))
            {
                Add(time);
            }

            if (random.Next(15) == 0)
            {
                _store.WriteBatch();
            }

            if (random.Next(5) == 0)
            {
                int limit = random.Next(12);
                ulong[] first = [.. expected.Take(limit)];
                Assert.Equal(first, _table.TakeThrough((ulong)step, limit).Select(key => EntityKeys.TimeOf(key)));
                expected.ExceptWith(first);
                Assert.Equal(expected.FirstOrDefault(ulong.MaxValue), _table.Earliest);
            }
        }
    }

    [Fact]
    public void A_steady_trim_reads_little_more_than_it_takes()
    {
        for (ulong time = 1; time <= 1000; time++)
        {
            Add(time);
        }

        _store.WriteBatch();
        _table.TakeThrough(100, limit: 1000);
        _disk.RowsRead = 0;

        Assert.Equal(100, _table.TakeThrough(200, limit: 1000).Count);
        Assert.InRange(_disk.RowsRead, 100, 110);
    }

    private void Add(ulong time) => _table.Add(EntityKeys.Timed(EntityTable.Sweeps, time, "t/1"u8));
}
