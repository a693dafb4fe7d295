using ActorPhysics.Hosting.Tests.Storage;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;
using static ActorPhysics.Hosting.Tests.Journal.StreamUser;
using static ActorPhysics.Hosting.Tests.Journal.WriteAheadDisk;

namespace ActorPhysics.Hosting.Tests.Journal;

/// <summary>A new log begins with small files.</summary>
public sealed class GrowingLogTests
{
    private const int First = 64 * 1024;
    private const int Full = 8 * First;

    private static readonly WriteAheadJournalOptions Fixed = WriteAheadHarness.Options with { SegmentBytes = Full, ReserveBytes = Full };
    private static readonly WriteAheadJournalOptions Growing = Fixed with { FirstSegmentBytes = First };

    private MemoryDisk _disk = new();

    private int? ReserveBytes => _disk.Files().GetValueOrDefault(Path.Combine(WriteAheadHarness.Folder, SegmentNames.Reserve))?.Length;

    [Fact]
    public void Segments_and_the_reserve_double_to_their_settings_through_power_cuts()
    {
        List<string> written = [];
        while (!_disk.Exists(Segment(5)))
        {
            using WriteAheadJournal journal = Open(_disk, Growing);
            var user = new StreamUser(journal, Id(1));
            Assert.Equal(written, Texts(user.Found));
            written.Add(Long(20_000, written.Count));
            user.Persist(written[^1]);
            _disk = MemoryDisk.With(_disk.DurableFiles());
        }

        Assert.Equal([First, 2 * First, 4 * First, Full, Full], Segments(_disk).Select(SizeOf));
        using WriteAheadJournal grown = Open(_disk, Growing);
        Eventually(() => ReserveBytes == Full, "The reserve has not grown.");
    }

    [Fact]
    public void The_larger_segment_and_its_reserve_are_ready_when_half_of_the_smaller_is_used()
    {
        using WriteAheadJournal journal = Open(_disk, Growing);
        Eventually(() => ReserveBytes == 2 * First, "There is no small reserve.");

        new StreamUser(journal, Id(1)).Persist(Long(First / 2, 1));

        Eventually(() => _disk.Exists(Segment(2)) && ReserveBytes == 4 * First, "The log would have to wait.");
    }

    [Fact]
    public void A_new_log_takes_the_largest_append()
    {
        string largest = Long(Growing.EffectiveMaxAppendBytes - 64, 1);
        using (WriteAheadJournal journal = Open(_disk, Growing))
        {
            new StreamUser(journal, Id(1)).Persist(largest);
        }

        Assert.Equal([largest], Texts(Read(_disk, 1)[0]));
    }

    [Fact]
    public void A_log_that_cannot_grow_refuses_an_append_until_there_is_room()
    {
        _disk.CapacityBytes = 4 * First;
        using WriteAheadJournal journal = Open(_disk, Growing);
        var user = new StreamUser(journal, Id(1));
        Assert.Equal(JournalFaultKind.DiskFull, user.AppendAndWait(Long(3 * First, 1))?.Kind);

        _disk.CapacityBytes = long.MaxValue;
        Eventually(() => journal.Fault is null, "The journal did not recover.");
        user.Next = user.Next.Previous;
        user.Persist(Long(3 * First, 1));
    }

    [Fact]
    public void A_log_that_began_with_full_segments_keeps_them()
    {
        Open(_disk, Fixed).Dispose();
        using WriteAheadJournal journal = Open(_disk, Growing);
        var user = new StreamUser(journal, Id(1));
        user.Persist(Long(3 * First, 1));
        user.Persist(Long(3 * First, 2));

        Eventually(() => _disk.Exists(Segment(2)) && ReserveBytes == Full, "The shelf was not stocked.");
        Assert.Equal(Full, SizeOf(Segment(2)));
    }

    private int SizeOf(string file) => _disk.Files()[file].Length;
}
