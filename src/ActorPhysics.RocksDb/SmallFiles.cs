using System.Runtime.InteropServices;

namespace ActorPhysics.RocksDb;

/// <summary>
/// Merges the newest files of level 0 with each other. Each checkpoint adds one, and RocksDB rewrites the level below for every eight, however small
/// they are. Frequent checkpoints would then cost more in a larger database.
/// </summary>
internal static class SmallFiles
{
    // One less than level0_file_num_compaction_trigger.
    private const int FullCount = 7;
    private const int MinMergedCount = 3;
    private const long MaxMergedBytes = 24 * 1024 * 1024;

    // In a smaller database RocksDB's own merge costs little more, and also drops what was deleted.
    private const int MinDatabaseBytesPerMergedByte = 3;
    private const int NoCompression = 0;

    /// <summary>Call it before a flush. It blocks.</summary>
    public static void MergeIfDue(nint database)
    {
        TableFile[] all = FilesOf(database);
        TableFile[] newestFirst = [.. all.Where(file => file.Level == 0).OrderByDescending(file => file.LastSequence)];
        long roomBytes = Math.Min(MaxMergedBytes, all.Sum(file => file.Bytes) / MinDatabaseBytesPerMergedByte);
        string[] merged = [.. newestFirst.TakeWhile(file => (roomBytes -= file.Bytes) >= 0).Select(file => file.Name)];
        if (newestFirst.Length != FullCount || merged.Length < MinMergedCount)
        {
            return;
        }

        nint options = Native.CompactionOptionsCreate();
        nint error = 0;
        Native.CompactionOptionsSetCompression(options, NoCompression);
        Native.CompactFiles(database, options, merged, (nuint)merged.Length, level: 0, pathId: -1, outputs: 0, outputCount: 0, job: 0, ref error);
        Native.CompactionOptionsDestroy(options);

        // RocksDB refuses files that it is merging itself. A failure of the disk shows at the next write, as that of any compaction does.
        Native.Free(error);
    }

    private static TableFile[] FilesOf(nint database)
    {
        nint list = Native.Livefiles(database);
        try
        {
            return
            [
                .. Enumerable.Range(0, Native.LivefilesCount(list)).Select(index => new TableFile(
                    Marshal.PtrToStringUTF8(Native.LivefilesName(list, index))!,
                    Native.LivefilesLevel(list, index),
                    (long)Native.LivefilesSize(list, index),
                    Native.LivefilesLargestSeqno(list, index))),
            ];
        }
        finally
        {
            Native.LivefilesDestroy(list);
        }
    }

    private sealed record TableFile(string Name, int Level, long Bytes, ulong LastSequence);
}
