using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;

namespace ActorPhysics.Hosting.Tests.Journal;

/// <summary>On the real file system, which zeroes the segments for large batches where it can.</summary>
public sealed class LargeBatchTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-large-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Recycled_segments_show_nothing_of_their_former_records()
    {
        var options = new WriteAheadJournalOptions { SegmentBytes = 2 * 1024 * 1024, ReserveBytes = 0 };
        using (var journal = WriteAheadJournal.Open(_folder.FullName, options))
        {
            new StreamUser(journal, StreamUser.Id(2)).Persist("idle");
            var user = new StreamUser(journal, StreamUser.Id(1));
            for (int record = 1; record <= 25; record++)
            {
                user.DeleteThrough((ulong)Math.Max(0, record - 2));
                user.Persist(Large(record));
            }
        }

        using var reopened = WriteAheadJournal.Open(_folder.FullName, options);
        JournalReplay replay = reopened.Replay(StreamUser.Id(1));

        Assert.IsType<JournalVerdict.Clean>(replay.Verdict);
        Assert.Equal([Large(24), Large(25)], StreamUser.Texts(replay));
        Assert.Equal(["idle"], StreamUser.Texts(reopened.Replay(StreamUser.Id(2))));
    }

    private static string Large(int record) => new((char)('a' + record), 900_000);
}
