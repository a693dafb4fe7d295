using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Idempotency;

/// <summary>
/// The body of a response. It passes everything on, except a response that <paramref name="mustHold"/> names when it
/// begins. That one stays in memory, so that it can still be replaced.
/// </summary>
internal sealed class HeldRefusal(Stream body, Func<bool> mustHold) : Stream
{
    private Stream? _target;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>What has been held back, or null. Use it once the endpoint has ended.</summary>
    public MemoryStream? Held => Target == body ? null : (MemoryStream)Target;

    private Stream Target => _target ??= mustHold() ? new MemoryStream() : body;

    /// <summary>Whether the status tells the client that its request is wrong, and that a repeat is useless.</summary>
    public static bool IsFinalRefusal(int status) => status is >= 400 and < 500
        and not (StatusCodes.Status408RequestTimeout or StatusCodes.Status429TooManyRequests);

    public override void Write(byte[] buffer, int offset, int count) => Target.Write(buffer, offset, count);

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        Target.WriteAsync(buffer, offset, count, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        Target.WriteAsync(buffer, cancellationToken);

    public override void Flush() => Target.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => Target.FlushAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
