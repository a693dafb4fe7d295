using System.IO.Hashing;
using System.Runtime.InteropServices;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Nodes.Verification;

/// <summary>The hashes of a log's entries, in a temporary file. Consecutive slots are fastest.</summary>
internal sealed class EntryHashes : IDisposable
{
    private readonly FileStream _file = new(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, 64 * 1024, FileOptions.DeleteOnClose);

    public void Put(ulong slot, LogEntry entry)
    {
        // Other entries are compared by position and certificate: releases differ in the optional fields that they store.
        ulong hash = entry switch
        {
            CommandEntry batch => XxHash3.HashToUInt64(batch.Commands.Span, (long)batch.Time.UnixMilliseconds),
            ConfigurationEntry change => XxHash3.HashToUInt64(SnapshotHeaderCodec.EncodeConfiguration(change.Configuration).Span),
            _ => 0,
        };
        At(slot).Write(MemoryMarshal.AsBytes(new ReadOnlySpan<ulong>(in hash)));
    }

    public ulong Get(ulong slot)
    {
        ulong hash = 0;
        At(slot).ReadExactly(MemoryMarshal.AsBytes(new Span<ulong>(ref hash)));
        return hash;
    }

    public void Dispose() => _file.Dispose();

    // Setting the position flushes the buffer, even if it is unchanged.
    private FileStream At(ulong slot)
    {
        long position = (long)slot * sizeof(ulong);
        if (_file.Position != position)
        {
            _file.Position = position;
        }

        return _file;
    }
}
