using System.Runtime.InteropServices;

namespace ActorPhysics.RocksDb;

/// <summary>The functions of RocksDB's C API that the store uses.</summary>
internal static unsafe partial class Native
{
    private const string Library = "rocksdb";

    private static readonly nint Handle = Load();

    /// <summary>Must be true before any other member is used.</summary>
    public static bool IsLoaded => Handle != 0;

    /// <summary>Throws the error that a call has left, if any.</summary>
    public static void Check(nint error)
    {
        if (error != 0)
        {
            string? message = Marshal.PtrToStringUTF8(error);
            Free(error);
            throw new IOException($"RocksDB: {message}");
        }
    }

    [LibraryImport(Library, EntryPoint = "rocksdb_cache_create_lru")]
    public static partial nint CacheCreateLru(nuint capacity);

    [LibraryImport(Library, EntryPoint = "rocksdb_write_buffer_manager_create_with_cache")]
    public static partial nint WriteBufferManagerCreateWithCache(nuint size, nint cache, byte allowStall);

    [LibraryImport(Library, EntryPoint = "rocksdb_filterpolicy_create_bloom_full")]
    public static partial nint FilterpolicyCreateBloomFull(double bitsPerKey);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_create")]
    public static partial nint BlockBasedOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_block_cache")]
    public static partial void BlockBasedOptionsSetBlockCache(nint table, nint cache);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_block_size")]
    public static partial void BlockBasedOptionsSetBlockSize(nint table, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_filter_policy")]
    public static partial void BlockBasedOptionsSetFilterPolicy(nint table, nint policy);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_cache_index_and_filter_blocks")]
    public static partial void BlockBasedOptionsSetCacheIndexAndFilterBlocks(nint table, byte isOn);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_index_type")]
    public static partial void BlockBasedOptionsSetIndexType(nint table, int type);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_partition_filters")]
    public static partial void BlockBasedOptionsSetPartitionFilters(nint table, byte isOn);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_format_version")]
    public static partial void BlockBasedOptionsSetFormatVersion(nint table, int version);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_create")]
    public static partial nint OptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_options_destroy")]
    public static partial void OptionsDestroy(nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_block_based_table_factory")]
    public static partial void OptionsSetBlockBasedTableFactory(nint options, nint table);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_write_buffer_manager")]
    public static partial void OptionsSetWriteBufferManager(nint options, nint manager);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_add_compact_on_deletion_collector_factory_del_ratio")]
    public static partial void OptionsAddCompactOnDeletionCollectorFactoryDelRatio(nint options, nuint window, nuint deletions, double ratio);

    [LibraryImport(Library, EntryPoint = "rocksdb_get_options_from_string", StringMarshalling = StringMarshalling.Utf8)]
    public static partial void GetOptionsFromString(nint defaults, string text, nint options, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_open", StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint Open(nint options, string folder, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_close")]
    public static partial void Close(nint database);

    [LibraryImport(Library, EntryPoint = "rocksdb_free")]
    public static partial void Free(nint memory);

    [LibraryImport(Library, EntryPoint = "rocksdb_create_snapshot")]
    public static partial nint CreateSnapshot(nint database);

    [LibraryImport(Library, EntryPoint = "rocksdb_release_snapshot")]
    public static partial void ReleaseSnapshot(nint database, nint snapshot);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_create")]
    public static partial nint ReadoptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_destroy")]
    public static partial void ReadoptionsDestroy(nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_snapshot")]
    public static partial void ReadoptionsSetSnapshot(nint options, nint snapshot);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_iterate_upper_bound")]
    public static partial void ReadoptionsSetIterateUpperBound(nint options, byte* key, nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_get_pinned")]
    public static partial nint GetPinned(nint database, nint options, ReadOnlySpan<byte> key, nuint length, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_pinnableslice_value")]
    public static partial byte* PinnablesliceValue(nint slice, out nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_pinnableslice_destroy")]
    public static partial void PinnablesliceDestroy(nint slice);

    [LibraryImport(Library, EntryPoint = "rocksdb_create_iterator")]
    public static partial nint CreateIterator(nint database, nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_destroy")]
    public static partial void IterDestroy(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_seek")]
    public static partial void IterSeek(nint iterator, ReadOnlySpan<byte> key, nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_next")]
    public static partial void IterNext(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_valid")]
    public static partial byte IterValid(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_key")]
    public static partial byte* IterKey(nint iterator, out nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_value")]
    public static partial byte* IterValue(nint iterator, out nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_get_error")]
    public static partial void IterGetError(nint iterator, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_create")]
    public static partial nint WriteoptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_disable_WAL")]
    public static partial void WriteoptionsDisableWal(nint options, int isDisabled);

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_set_no_slowdown")]
    public static partial void WriteoptionsSetNoSlowdown(nint options, byte isOn);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_create")]
    public static partial nint WritebatchCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_destroy")]
    public static partial void WritebatchDestroy(nint batch);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_clear")]
    public static partial void WritebatchClear(nint batch);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_put")]
    public static partial void WritebatchPut(nint batch, ReadOnlySpan<byte> key, nuint keyLength, ReadOnlySpan<byte> value, nuint valueLength);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_delete")]
    public static partial void WritebatchDelete(nint batch, ReadOnlySpan<byte> key, nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_write")]
    public static partial void Write(nint database, nint options, nint batch, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_checkpoint_object_create")]
    public static partial nint CheckpointObjectCreate(nint database, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_checkpoint_object_destroy")]
    public static partial void CheckpointObjectDestroy(nint checkpoint);

    [LibraryImport(Library, EntryPoint = "rocksdb_checkpoint_create", StringMarshalling = StringMarshalling.Utf8)]
    public static partial void CheckpointCreate(nint checkpoint, string folder, ulong logBytesForFlush, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_compactoptions_create")]
    public static partial nint CompactoptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_compactoptions_destroy")]
    public static partial void CompactoptionsDestroy(nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_compactoptions_set_bottommost_level_compaction")]
    public static partial void CompactoptionsSetBottommostLevelCompaction(nint options, byte mode);

    [LibraryImport(Library, EntryPoint = "rocksdb_compact_range_opt")]
    public static partial void CompactRangeOpt(nint database, nint options, byte* from, nuint fromLength, byte* to, nuint toLength);

    [LibraryImport(Library, EntryPoint = "rocksdb_disable_manual_compaction")]
    public static partial void DisableManualCompaction(nint database);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles")]
    public static partial nint Livefiles(nint database);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_destroy")]
    public static partial void LivefilesDestroy(nint files);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_count")]
    public static partial int LivefilesCount(nint files);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_name")]
    public static partial nint LivefilesName(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_level")]
    public static partial int LivefilesLevel(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_size")]
    public static partial nuint LivefilesSize(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_largest_seqno")]
    public static partial ulong LivefilesLargestSeqno(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_compaction_options_create")]
    public static partial nint CompactionOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_compaction_options_destroy")]
    public static partial void CompactionOptionsDestroy(nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_compaction_options_set_compression")]
    public static partial void CompactionOptionsSetCompression(nint options, int kind);

    [LibraryImport(Library, EntryPoint = "rocksdb_compact_files", StringMarshalling = StringMarshalling.Utf8)]
    public static partial void CompactFiles(
        nint database, nint options, string[] names, nuint count, int level, int pathId, nint outputs, nint outputCount, nint job, ref nint error);

    private static nint Load()
    {
        // The package keeps its build for musl beside the one for glibc.
        foreach (string name in (string[])[Library, $"{Library}-musl"])
        {
            if (NativeLibrary.TryLoad(name, typeof(Native).Assembly, searchPath: null, out nint handle))
            {
                NativeLibrary.SetDllImportResolver(typeof(Native).Assembly, (_, _, _) => handle);
                return handle;
            }
        }

        return 0;
    }
}
