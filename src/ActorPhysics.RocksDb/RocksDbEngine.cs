using System.Globalization;
using System.Runtime.InteropServices;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.RocksDb;

/// <summary>Opens databases that share one cache. <c>NodeStore</c> finds this class by its name, and makes one instance for the process.</summary>
internal sealed class RocksDbEngine : IStoreEngine
{
    private const int PartitionedIndex = 2;

    // Checkpoints travel between nodes, so a newer library must not change the format by itself.
    private const int TableFormat = 6;

    // Larger blocks make compactions cheaper, and single reads from the disk dearer.
    private const int BlockBytes = 16 * 1024;

    // A file with so many deletions close together is compacted at once, since scans must pass them. That rewrites the levels below it, so the
    // number must be far above what the trimming of a feed leaves in every flush.
    private const int DenseDeletions = 100_000;

    // Level 0 is not compressed, since its files are soon rewritten. It collects 8 files or 384 MiB, because each merge rewrites the level below:
    // new events fall between old keys. Without the delay, RocksDB rewrites every new file of the last level once a fork releases its snapshot,
    // which happens at each checkpoint. A failed write is never resumed.
    // The negative level is LZ4's acceleration, which saves much of a compaction's CPU time for a few percent of the disk.
    // The filter of a write buffer lets a read skip it, which matters while a burst of writes has left it full.
    // A manifest has the first and last key of every file that it has known, and keys can be erased data. So each change begins a new one.
    private const string Tuning =
        "compression_per_level=kNoCompression:kLZ4Compression;level0_file_num_compaction_trigger=8;max_bytes_for_level_base=384M;"
        + "compression_opts={level=-4};bottommost_file_compaction_delay=3600;"
        + "write_buffer_size=64M;max_write_buffer_number=3;target_file_size_base=32M;"
        + "memtable_whole_key_filtering=true;"
        + "level0_slowdown_writes_trigger=32;level0_stop_writes_trigger=64;max_open_files=256;table_cache_numshardbits=2;"
        + "max_file_opening_threads=1;skip_stats_update_on_db_open=true;allow_fallocate=false;use_fsync=true;"
        + "max_manifest_file_size=1;max_manifest_space_amp_pct=0;"
        + "max_bgerror_resume_count=0;avoid_flush_during_shutdown=true;avoid_unnecessary_blocking_io=true;"
        + "info_log_level=WARN_LEVEL;max_log_file_size=1M;keep_log_file_num=2;stats_dump_period_sec=0;stats_persist_period_sec=0";

    // Even an empty write buffer takes its filter, and the first write a block, from the memory that all databases share. So only a few get large
    // ones. Where there are more, each buffer is flushed long before a large filter would pay.
    private const int MaxLargeBuffers = 16;
    private const string LargeBuffer = "memtable_prefix_bloom_size_ratio=0.01;arena_block_size=256K";
    private const string SmallBuffer = "memtable_prefix_bloom_size_ratio=0.00025;arena_block_size=16K";

    private readonly Lock _gate = new();
    private SharedOptions? _shared;
    private int _open;

    public string? Obstacle => Native.IsLoaded
        ? null
        : $"RocksDB's native library for {RuntimeInformation.RuntimeIdentifier} is not beside the program, or cannot be loaded. "
            + "It exists for Linux and macOS on x64 and Arm64, and for Windows on x64. "
            + "On Windows for Arm, use WSL, or run as x64 with 'dotnet run --arch x64 --self-contained'";

    public bool IsImmutable(string fileName) => fileName.EndsWith(".sst", StringComparison.Ordinal);

    public IEmbeddedDatabase Open(string folder, bool isNew, long cacheBytes)
    {
        lock (_gate)
        {
            _shared ??= Obstacle is null ? CreateShared((nuint)cacheBytes) : throw new NotSupportedException(Obstacle);
        }

        nint options = Native.OptionsCreate(), error = 0;
        string buffer = Volatile.Read(ref _open) < MaxLargeBuffers ? LargeBuffer : SmallBuffer;
        int jobs = Math.Clamp(Environment.ProcessorCount / 2, 2, 8);
        try
        {
            string text = string.Create(
                CultureInfo.InvariantCulture, $"{Tuning};{buffer};create_if_missing={(isNew ? "true" : "false")};max_background_jobs={jobs}");
            Native.GetOptionsFromString(_shared.Database, text, options, ref error);
            Native.Check(error);
            nint database = Native.Open(options, folder, ref error);
            Native.Check(error);
            Interlocked.Increment(ref _open);
            return new RocksDatabase(database, _shared.Read, _shared.Write, _shared.WriteAtOnce, onClosed: () => Interlocked.Decrement(ref _open));
        }
        finally
        {
            Native.OptionsDestroy(options);
        }
    }

    /// <summary>Data, indexes, filters and write buffers all count against the cache. These objects live as long as the process.</summary>
    private static SharedOptions CreateShared(nuint cacheBytes)
    {
        nint cache = Native.CacheCreateLru(cacheBytes), table = Native.BlockBasedOptionsCreate();
        Native.BlockBasedOptionsSetBlockCache(table, cache);
        Native.BlockBasedOptionsSetBlockSize(table, BlockBytes);
        Native.BlockBasedOptionsSetCacheIndexAndFilterBlocks(table, 1);
        Native.BlockBasedOptionsSetFilterPolicy(table, Native.FilterpolicyCreateBloomFull(bitsPerKey: 10));
        Native.BlockBasedOptionsSetIndexType(table, PartitionedIndex);
        Native.BlockBasedOptionsSetPartitionFilters(table, 1);
        Native.BlockBasedOptionsSetFormatVersion(table, TableFormat);

        var shared = new SharedOptions(Native.OptionsCreate(), Native.ReadoptionsCreate(), Native.WriteoptionsCreate(), Native.WriteoptionsCreate());
        Native.OptionsSetBlockBasedTableFactory(shared.Database, table);
        Native.OptionsSetWriteBufferManager(shared.Database, Native.WriteBufferManagerCreateWithCache(cacheBytes / 3 * 2, cache, allowStall: 0));
        Native.OptionsAddCompactOnDeletionCollectorFactoryDelRatio(shared.Database, window: 2 * DenseDeletions, DenseDeletions, ratio: 0.5);

        // The group's log is the write-ahead log.
        Native.WriteoptionsDisableWal(shared.Write, 1);
        Native.WriteoptionsDisableWal(shared.WriteAtOnce, 1);
        Native.WriteoptionsSetNoSlowdown(shared.WriteAtOnce, 1);
        return shared;
    }

    private sealed record SharedOptions(nint Database, nint Read, nint Write, nint WriteAtOnce);
}
