using ActorPhysics.Core.Boundaries;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Writes a snapshot part by part. It stays usable after being disposed, until it is complete: a transfer goes on where it stopped.</summary>
internal sealed class PluginSnapshotWriter(PluginSnapshotStore store, SnapshotName name, SnapshotEntry entry) : ISnapshotWriter
{
    private readonly SnapshotHash _hash = new(entry.Header.Span);
    private readonly MemoryStream _part = new();
    private int _parts;
    private bool _isComplete;

    public SnapshotEntry Entry => entry;
    public SnapshotName Name => name;
    public long LengthBytes { get; private set; }

    public void Write(ReadOnlySpan<byte> content)
    {
        ObjectDisposedException.ThrowIf(_isComplete, this);
        _hash.Append(content);
        LengthBytes += content.Length;
        while (!content.IsEmpty)
        {
            int taken = Math.Min(content.Length, store.PartBytes - (int)_part.Length);
            _part.Write(content[..taken]);
            content = content[taken..];
            if (_part.Length == store.PartBytes)
            {
                SavePart();
            }
        }
    }

    public void Flush()
    {
        // Whole parts are durable once they are saved.
        ObjectDisposedException.ThrowIf(_isComplete, this);
    }

    public SnapshotChecksum Complete()
    {
        ObjectDisposedException.ThrowIf(_isComplete, this);
        if (_part.Length > 0)
        {
            SavePart();
        }

        Span<byte> sha256 = stackalloc byte[SnapshotChecksum.SizeBytes];
        _hash.WriteCurrent(sha256);
        SnapshotChecksum checksum = SnapshotHash.ToChecksum(sha256);
        store.Complete(name, entry with { IsComplete = true, LengthBytes = LengthBytes, Checksum = checksum });
        _isComplete = true;
        _hash.Dispose();
        return checksum;
    }

    public void Dispose()
    {
        // An unfinished snapshot waits to be resumed; the store forgets it with the next of its name.
    }

    private void SavePart()
    {
        store.SavePart(name, entry.Edition, ++_parts, _part.ToArray());
        _part.SetLength(0);
    }
}

/// <summary>Reads a snapshot, holding one part in memory.</summary>
internal sealed class PluginSnapshotReader(PluginSnapshotStore store, SnapshotName name, SnapshotEntry entry) : ISnapshotReader
{
    private readonly Lock _gate = new();
    private int _heldPart;
    private ReadOnlyMemory<byte> _held;
    private bool _isClosed;

    public SnapshotName Name => name;
    public ReadOnlyMemory<byte> Header => entry.Header;
    public long LengthBytes => entry.LengthBytes;
    public SnapshotChecksum Checksum => entry.Checksum;

    /// <summary>Reads all of it: null when it is what its entry says, else what is wrong.</summary>
    public string? Verify()
    {
        using var hash = new SnapshotHash(entry.Header.Span);
        for (int part = 1; part <= entry.PartCount; part++)
        {
            if (Hold(part) is { } damage)
            {
                return damage;
            }

            hash.Append(_held.Span);
        }

        Span<byte> sha256 = stackalloc byte[SnapshotChecksum.SizeBytes];
        hash.WriteCurrent(sha256);
        return SnapshotHash.ToChecksum(sha256) == entry.Checksum ? null : "Its checksum is another one.";
    }

    public int Read(long offsetBytes, Span<byte> destination)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offsetBytes);
        lock (_gate)
        {
            int read = 0;
            while (read < destination.Length && offsetBytes + read < LengthBytes)
            {
                long at = offsetBytes + read;
                if (Hold((int)(at / entry.PartBytes) + 1) is { } damage)
                {
                    store.Distrust(name, entry.Edition);
                    throw new InvalidDataException($"snapshot {name}: {damage}");
                }

                ReadOnlySpan<byte> rest = _held.Span[(int)(at % entry.PartBytes)..];
                int count = Math.Min(rest.Length, destination.Length - read);
                rest[..count].CopyTo(destination[read..]);
                read += count;
            }

            return read;
        }
    }

    public void Dispose()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            store.Closed(name, entry.Edition);
        }
    }

    private string? Hold(int part)
    {
        if (part == _heldPart)
        {
            return null;
        }

        long length = part < entry.PartCount ? entry.PartBytes : entry.LengthBytes - ((long)(entry.PartCount - 1) * entry.PartBytes);
        if (store.LoadPart(name, entry.Edition, part) is not { } found || found.Length != length)
        {
            return $"Part {part} of {entry.PartCount} is missing, or not whole.";
        }

        (_heldPart, _held) = (part, found);
        return null;
    }
}
