using System.Buffers.Binary;
using System.Security.Cryptography;

namespace ActorPhysics.Wire.Backup;

/// <summary>Writes a backup in one pass, in the format of docs/design/backup.md.</summary>
internal sealed class BackupWriter(Stream output, CancellationToken cancellation) : IDisposable
{
    public const uint Version = 1;

    /// <summary>That of an archive's differential base, which cannot be restored by itself.</summary>
    public const uint DifferentialVersion = 2;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly byte[] _number = new byte[sizeof(uint)];

    public static ReadOnlySpan<byte> Magic => "APBACKUP"u8;

    public long WrittenBytes { get; private set; }

    public async Task BeginAsync(BackupManifest manifest, uint version = Version)
    {
        await WriteAsync(Magic.ToArray()).ConfigureAwait(false);
        await WriteAsync(version).ConfigureAwait(false);
        await WriteChunkAsync(manifest.Encode()).ConfigureAwait(false);
        await WriteChunkAsync(default).ConfigureAwait(false);
    }

    /// <summary>An empty chunk ends the section.</summary>
    public async Task WriteChunkAsync(ReadOnlyMemory<byte> chunk)
    {
        await WriteAsync((uint)chunk.Length).ConfigureAwait(false);
        await WriteAsync(chunk).ConfigureAwait(false);
    }

    public async Task CompleteAsync()
    {
        await WriteAsync(_hash.GetCurrentHash()).ConfigureAwait(false);
        await output.FlushAsync(cancellation).ConfigureAwait(false);
    }

    public void Dispose() => _hash.Dispose();

    private ValueTask WriteAsync(uint number)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_number, number);
        return WriteAsync(_number);
    }

    private ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        _hash.AppendData(bytes.Span);
        WrittenBytes += bytes.Length;
        return output.WriteAsync(bytes, cancellation);
    }
}
