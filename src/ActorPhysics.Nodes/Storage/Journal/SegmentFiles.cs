namespace ActorPhysics.Nodes.Storage.Journal;

/// <summary>The files of a journal beside the segments in use: what is prepared, spare, or held in reserve. One thread at a time.</summary>
internal sealed class SegmentFiles(IDisk disk, string folder, WriteAheadJournalOptions options)
{
    private const int WriteBytes = LargeWrites.MostUnsyncedBytes;

    private static readonly byte[] Zeros = new byte[WriteBytes];
    private readonly Queue<string> _spares = [];
    private volatile bool _hasReserve = options.ReserveBytes == 0;

    public string Folder { get; } = folder;

    private IDisk Disk => disk;

    /// <summary>The size of the segment with the highest number, be it in use or ready; 0 in a new journal.</summary>
    public uint NewestPages { get; set; }

    private uint NextPages => options.PagesAfter(NewestPages);

    /// <summary>The reserve grows in step with the next segment, which may need its room.</summary>
    private long ReserveBytes => (long)((Int128)options.ReserveBytes * NextPages / options.SegmentPages);

    public bool HasReserve => _hasReserve;

    public bool HasSpare => _spares.Count > 0;

    /// <summary>A trim takes segments out of the log in pairs. On a full disk others need the second one's room.</summary>
    private int MostSpares => _hasReserve ? 2 : 1;

    private string ReservePath => Path.Combine(Folder, SegmentNames.Reserve);

    /// <summary>Begins to make a segment of zeros.</summary>
    public Preparation Prepare(ulong number)
    {
        string aside = _spares.TryDequeue(out string? spare) ? spare : Path.Combine(Folder, SegmentNames.SpareOf(number));
        IDiskFile file = disk.Open(aside, spare is null ? DiskAccess.Create : DiskAccess.ReadWrite);
        return new Preparation(this, number, aside, isRecycled: spare is not null, file);
    }

    /// <summary>
    /// Takes a segment out of the log for good. The folder is fsynced before anything else happens, so that a power cut can't bring an
    /// older segment back without the ones after it.
    /// </summary>
    public void TakeOut(Segment segment)
    {
        segment.Dispose();
        string spare = Path.Combine(Folder, SegmentNames.SpareOf(segment.Number));
        disk.Rename(segment.Path, spare);
        disk.SyncFolder(Folder);
        if (_spares.Count < MostSpares && segment.PageCount == options.SegmentPages)
        {
            _spares.Enqueue(spare);
        }
        else
        {
            disk.Delete(spare);
        }
    }

    public void DeleteSpares()
    {
        while (_spares.TryDequeue(out string? spare))
        {
            disk.Delete(spare);
        }

        disk.SyncFolder(Folder);
    }

    public static void WriteZeros(IDiskFile file, long offset, long length)
    {
        for (long done = 0; done < length; done += WriteBytes)
        {
            file.Write(Zeros.AsSpan(0, (int)Math.Min(WriteBytes, length - done)), offset + done);
        }
    }

    private static void WriteZerosDurably(IDiskFile file, long from, long to)
    {
        for (long done = from; done < to; done += WriteBytes)
        {
            WriteZeros(file, done, Math.Min(WriteBytes, to - done));
            file.Sync();
        }
    }

    /// <summary>Makes sure that the reserve is there, in full.</summary>
    public void FillReserve()
    {
        if (_hasReserve)
        {
            return;
        }

        bool exists = disk.Exists(ReservePath);
        using (IDiskFile file = disk.Open(ReservePath, exists ? DiskAccess.ReadWrite : DiskAccess.Create))
        {
            long length = file.LengthBytes;
            if (length != ReserveBytes)
            {
                file.SetLength(Math.Min(length, ReserveBytes));
                WriteZerosDurably(file, Math.Min(length, ReserveBytes), ReserveBytes);
                file.Sync();
            }
        }

        if (!exists)
        {
            disk.SyncFolder(Folder);
        }

        _hasReserve = true;
    }

    /// <summary>Hands the reserve's room to whoever gives room back: snapshots, trims.</summary>
    public void ReleaseReserve()
    {
        disk.Delete(ReservePath);
        _hasReserve = options.ReserveBytes == 0;
        while (_spares.Count > MostSpares)
        {
            disk.Delete(_spares.Dequeue());
        }
    }

    /// <summary>Whether it is worth a try: filling a nearly full disk again and again would wear it and slow everyone down.</summary>
    public bool MayHaveRoomFor(bool segment)
    {
        long needed = (_hasReserve ? 0 : ReserveBytes) + (segment && !HasSpare ? (long)NextPages * PageFormat.SizeBytes : 0);
        return disk.AvailableBytes(Folder) >= needed;
    }

    private void Advance()
    {
        long reserved = ReserveBytes;
        NewestPages = NextPages;
        if (ReserveBytes > reserved)
        {
            _hasReserve = false;
        }
    }

    /// <summary>
    /// A segment that is being made of zeros, a part at a time. Its file gets the number only when the zeros are on the disk, so that a file with a number never
    /// holds anything else that was not written to it under that number.
    /// </summary>
    public sealed class Preparation(SegmentFiles files, ulong number, string aside, bool isRecycled, IDiskFile file) : IDisposable
    {
        private const int FewestParts = 8;

        private readonly long _lengthBytes = (long)files.NextPages * PageFormat.SizeBytes;
        private readonly string _path = Path.Combine(files.Folder, SegmentNames.Of(number));
        private bool _hasNumber;

        public long DoneBytes { get; private set; }

        /// <summary>Where the log is in its own segment when the next part is due. The last part is due before the middle.</summary>
        public long DueAtLogBytes => DoneBytes * Math.Min(files.NewestPages, files.NextPages) / files.NextPages / 2;

        /// <summary>Makes another part durable, or all the rest, and gives the segment when that was the last. It is given up when that fails.</summary>
        /// <param name="isAwaited">Whether the log waits for the segment.</param>
        /// <param name="forLargeBatches">Written zeros spare each fsync a metadata update. Large batches gain more by not having everything written twice.</param>
        public Segment? Go(bool isAwaited, bool forLargeBatches)
        {
            try
            {
                if (DoneBytes == 0)
                {
                    file.SetLength(Math.Min(file.LengthBytes, _lengthBytes));
                }

                long end = isAwaited ? _lengthBytes : Math.Min(DoneBytes + (_lengthBytes / FewestParts), _lengthBytes);
                if (!forLargeBatches || !file.TryAllocateZeros(DoneBytes, end - DoneBytes))
                {
                    end = isAwaited ? end : Math.Min(end, DoneBytes + WriteBytes);
                    WriteZeros(file, DoneBytes, end - DoneBytes);
                }

                file.Sync();
                DoneBytes = end;
                if (end < _lengthBytes)
                {
                    return null;
                }

                files.Disk.Rename(aside, _path);
                _hasNumber = true;
                files.Disk.SyncFolder(files.Folder);
                files.Advance();
                return new Segment(number, _path, file, files.NewestPages);
            }
            catch
            {
                GiveUp();
                throw;
            }
        }

        /// <summary>Gives the file's room back, or keeps it for the next one if it was the log's before.</summary>
        public void GiveUp()
        {
            file.Dispose();
            if (isRecycled && !_hasNumber)
            {
                files._spares.Enqueue(aside);
            }
            else
            {
                files.Disk.Delete(_hasNumber ? _path : aside);
            }
        }

        /// <summary>Leaves it unfinished. What there is of it goes when the journal is opened again.</summary>
        public void Dispose() => file.Dispose();
    }
}
