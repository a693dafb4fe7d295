using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.State;
using static ActorPhysics.Protocol.Tests.Harness.ReplicaUnderTest;

namespace ActorPhysics.Protocol.Tests.Line;

public sealed class JournalCursorTests
{
    [Fact]
    public void A_long_journal_is_deleted_to_within_64_KiB_of_a_trim_and_never_beyond()
    {
        var cursor = new JournalCursor(default, new EntryRecords());
        byte[] commands = new byte[1024];
        for (ulong index = 1; index <= 2_000; index++)
        {
            cursor.Assign(new EntriesAppended([new CommandEntry(At(1, index), commands, 1, default)]));
        }

        for (ulong trimmed = 100; trimmed <= 2_000; trimmed++)
        {
            Assert.InRange(cursor.DeletableThrough(new LogIndex(trimmed), cursor.Last.Next).Value, trimmed - 64, trimmed);
        }
    }
}
