using System.Buffers;
using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

/// <summary>
/// When each key was last written, which decides "first committer wins". Empty unless snapshot isolation is in use. Keys are kept as 64-bit hashes, in two
/// generations of bounded size. A collision or a forgotten generation can abort a transaction, but cannot let one commit.
/// </summary>
internal sealed class RecentWrites : IStatePart
{
    // Votes depend on these, so they are part of the log's format.
    public const int KeysPerGeneration = 131_072;
    public const ulong TrackingMs = 60_000;

    private Dictionary<ulong, LogTime> _current = [];
    private Dictionary<ulong, LogTime> _previous = [];
    private LogTime _until;

    /// <summary>Every write after this time is recorded.</summary>
    public LogTime Since { get; private set; }

    public StatePartTag Tag => StatePartTag.RecentWrites;

    public bool IsEmpty => _until == default;

    /// <summary>Starts or prolongs the tracking.</summary>
    public void Track(LogTime now)
    {
        Since = IsEmpty ? now : Since;
        _until = new LogTime(now.UnixMilliseconds + TrackingMs);
    }

    /// <summary>Any key may have changed.</summary>
    public void Restart(LogTime now) => (_current, _previous, Since) = ([], [], now);

    /// <summary>Ends the tracking.</summary>
    public void Stop(LogTime now)
    {
        _until = default;
        Restart(now);
    }

    public void Record(ReadOnlySpan<byte> key, LogTime time)
    {
        if (IsEmpty)
        {
            return;
        }

        if (time > _until)
        {
            Stop(time);
            return;
        }

        _current[XxHash3.HashToUInt64(key)] = LogTime.Max(time, LastWriteOf(key));
        if (_current.Count == KeysPerGeneration)
        {
            Since = _previous.Values.Aggregate(Since, LogTime.Max);
            (_previous, _current) = (_current, []);
        }
    }

    public void RecordAll(ImmutableArray<SpaceKey> keys, LogTime time)
    {
        foreach (SpaceKey key in keys)
        {
            Record(key.Bytes, time);
        }
    }

    /// <summary>Why a transaction that read at <paramref name="snapshot"/> may not write these keys now; null if it may, or if it read no snapshot.</summary>
    public PartComplaint? FindConflict(LogTime snapshot, ImmutableArray<SpaceKey> keys, LogTime now)
    {
        if (snapshot == default || keys.IsEmpty)
        {
            return null;
        }

        if (IsEmpty || snapshot < Since)
        {
            return new PartComplaint(AbortReason.Conflict, "The snapshot is too old: the group no longer knows all writes since then.");
        }

        if (now <= snapshot)
        {
            return new PartComplaint(AbortReason.Conflict, "The group's time has not passed the snapshot yet.");
        }

        foreach (SpaceKey key in keys)
        {
            if (LastWriteOf(key.Bytes) > snapshot)
            {
                return new PartComplaint(AbortReason.Conflict, $"{key} was written after the transaction's snapshot");
            }
        }

        return null;
    }

    public IStateCapture Capture() => new Copy(_until, Since, [[.. _previous], [.. _current]]);

    public void Restore(Stream part)
    {
        using var reader = new BinaryReader(part, Encoding.UTF8, leaveOpen: true);
        try
        {
            (_until, Since) = (new LogTime(reader.ReadUInt64()), new LogTime(reader.ReadUInt64()));
            (_previous, _current) = (ReadGeneration(reader), ReadGeneration(reader));
        }
        catch (EndOfStreamException fault)
        {
            throw new InvalidDataException("The table of recent writes is truncated.", fault);
        }
    }

    /// <summary>Nothing moves with a key: both groups of a handoff <see cref="Restart"/>.</summary>
    public IStateCapture? Partition(KeyRange range, ShardingKind kind) => null;

    public void Absorb(Stream part) => throw new InvalidDataException("A range transfer has no table of recent writes.");

    /// <summary>Nothing: the table follows from the commands, which the digest covers.</summary>
    public void TakeChanges(IBufferWriter<byte> changes)
    {
    }

    private LogTime LastWriteOf(ReadOnlySpan<byte> key)
    {
        ulong hash = XxHash3.HashToUInt64(key);
        return _current.TryGetValue(hash, out LogTime time) ? time : _previous.GetValueOrDefault(hash);
    }

    private static Dictionary<ulong, LogTime> ReadGeneration(BinaryReader reader)
    {
        Dictionary<ulong, LogTime> writes = [];
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            writes[reader.ReadUInt64()] = new LogTime(reader.ReadUInt64());
        }

        return writes;
    }

    /// <summary>Little-endian: u64 until, u64 since, and twice an i32 count with that many pairs of u64 hash and u64 time, sorted by hash.</summary>
    private sealed class Copy(LogTime until, LogTime since, KeyValuePair<ulong, LogTime>[][] generations) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            using var writer = new BinaryWriter(output, Encoding.UTF8, leaveOpen: true);
            writer.Write(until.UnixMilliseconds);
            writer.Write(since.UnixMilliseconds);
            foreach (KeyValuePair<ulong, LogTime>[] generation in generations)
            {
                writer.Write(generation.Length);
                foreach ((ulong hash, LogTime time) in generation.OrderBy(write => write.Key))
                {
                    writer.Write(hash);
                    writer.Write(time.UnixMilliseconds);
                }
            }
        }

        public void Dispose()
        {
        }
    }
}
