using System.Text;
using ActorPhysics.Hosting.Tests.Storage;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Hosting.Tests.Journal;

public sealed class RangeReadTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_range_is_read_without_its_deleted_records_and_the_stream_goes_on(bool inSqlite)
    {
        using JournalHarness harness = inSqlite ? new SqliteHarness() : new WriteAheadHarness();
        var journal = (IReadableJournal)harness.Open();
        var user = new StreamUser(journal, StreamUser.Id(1));
        string[] texts = [.. Enumerable.Range(1, 300).Select(number => $"record {number}")];
        user.Persist(texts);
        user.DeleteThrough(100);
        user.Persist("later");

        IReadOnlyList<ReplayedRecord> read = journal.Read(user.Stream, new JournalSequence(50), new JournalSequence(250));

        Assert.Equal(texts[100..250], read.Select(record => Encoding.UTF8.GetString(record.Payload.Span)));
        Assert.Throws<FormatException>(() => journal.Replay(user.Stream, _ => throw new FormatException()));
        user.Persist("last");
        JournalHarness.Close(journal);
    }

    [Fact]
    public void A_stream_among_others_is_read_page_by_page_and_a_dense_one_in_long_reads()
    {
        var disk = new HookedDisk(new MemoryDisk());
        using var journal = WriteAheadJournal.Open(disk, WriteAheadHarness.Folder, WriteAheadHarness.Options with { SegmentBytes = 8 << 20 }, NullLogger.Instance);
        StreamUser sparse = new(journal, StreamUser.Id(1)), dense = new(journal, StreamUser.Id(2));
        for (int round = 0; round < 20; round++)
        {
            sparse.Persist("small");
            dense.Persist([.. Enumerable.Range(0, 20).Select(number => StreamUser.Long(1_000, number))]);
        }

        Assert.Equal(20 * WriteAheadDisk.PageBytes, ReadsOf(sparse).Sum());
        Assert.InRange(ReadsOf(dense).Count, 1, 12);

        List<int> ReadsOf(StreamUser user)
        {
            List<int> reads = [];
            disk.OnRead = reads.Add;
            Assert.Equal(user.AcknowledgedRecords, (ulong)((IReadableJournal)journal).Read(user.Stream, JournalSequence.First, user.Next.Previous).Count);
            return reads;
        }
    }

    [Fact]
    public void Packed_locations_come_back_as_they_were_set_in_any_order()
    {
        var random = new Random(1);
        var expected = new RecordLocation[300];
        var locations = new RecordLocations();
        for (int step = 0; step < 3_000; step++)
        {
            int at = random.Next(expected.Length);
            Assert.Equal(expected[at], locations[(ulong)at]);
            locations[(ulong)at] = expected[at] = step % 5 == 0 ? default : new RecordLocation((ulong)random.NextInt64(), (uint)random.Next(1 << 30), random.Next(1 << 25));
        }
    }
}
