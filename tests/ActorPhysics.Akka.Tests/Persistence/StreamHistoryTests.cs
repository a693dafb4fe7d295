using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>Message n holds record n, of 1 KiB. The first 1,000 of 3,000 are discarded, and deleted during the recovery.</summary>
public sealed class StreamHistoryTests
{
    private readonly Dictionary<long, RecordsAppended> _journal = [];
    private readonly StreamHistory _history;
    private Action _beforeRead = () => { };

    public StreamHistoryTests()
    {
        _history = new StreamHistory(default, (first, last) =>
        {
            _beforeRead();
            return _journal.Where(row => row.Key > 1_000 && row.Key >= first && row.Key <= last).ToDictionary();
        });
        for (long number = 1; number <= 3_000; number++)
        {
            _history.Add(_journal[number] = new RecordsAppended(1, new JournalSequence((ulong)number), [new JournalRecord(new byte[1024], guarded: number == 2_000)]), number);
        }

        _history.Add(new RecordsDiscarded(1, new JournalSequence(1_000), default, default, VoidThrough: 1_000), 3_001);
    }

    [Fact]
    public void A_long_stream_is_replayed_read_and_deleted_in_runs()
    {
        var replayed = new List<int>();
        LatestGuarded guarded = _history.Fold(record => replayed.Add((int)record.Sequence.Value)).Guarded;
        _history.Discard(new JournalSequence(1_500));

        Assert.Equal(Enumerable.Range(1_001, 2_000), replayed);
        Assert.Equal(2_000UL, Assert.IsType<LatestGuarded.Known>(guarded).Sequence.Value);
        Assert.InRange(_history.TakeObsoleteMessage(), 1_468, 1_500);
        Assert.Equal(Enumerable.Range(1_501, 100), _history.Read(new JournalSequence(1_400), new JournalSequence(1_600)).Select(record => (int)record.Sequence.Value));
    }

    [Fact]
    public void A_read_that_a_trim_overtakes_returns_the_records_that_remain()
    {
        _history.Fold(_ => { });
        _beforeRead = () =>
        {
            _history.Discard(new JournalSequence(1_500));
            for (long number = _history.TakeObsoleteMessage(); number > 0; number--)
            {
                _journal.Remove(number);
            }
        };

        Assert.Equal(Enumerable.Range(1_501, 100), _history.Read(new JournalSequence(1_400), new JournalSequence(1_600)).Select(record => (int)record.Sequence.Value));
    }

    [Fact]
    public void A_message_that_vanishes_during_the_recovery_fails_it()
    {
        _journal.Remove(2_500);

        Assert.ThrowsAny<IOException>(() => _history.Fold(_ => { }));
    }
}
