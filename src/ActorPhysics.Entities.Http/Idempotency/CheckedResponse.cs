using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>
/// The body of a response that may need a check when it begins. If it fails the check, nothing of it is sent, so that
/// another response can take its place. Otherwise every operation goes to the server's own stream or writer.
/// </summary>
internal sealed class CheckedResponse(IHttpResponseBodyFeature original, Func<bool> needsCheck, Func<Task<bool>> check)
    : IHttpResponseBodyFeature
{
    private IHttpResponseBodyFeature? _target;

    // A writer hands out memory without waiting, so its first bytes may come before the check.
    private ArrayBufferWriter<byte>? _early;

    public Stream Stream => field ??= new BodyStream(this);

    public PipeWriter Writer => field ??= new BodyWriter(this);

    private IHttpResponseBodyFeature Target => _target ?? ChooseAsync().AsTask().GetAwaiter().GetResult();

    private IBufferWriter<byte> Buffer => _target is null && (_early is not null || needsCheck())
        ? _early ??= new ArrayBufferWriter<byte>()
        : Target.Writer;

    /// <summary>Call it also when the endpoint has ended, since a response may have no body.</summary>
    public async ValueTask<IHttpResponseBodyFeature> ChooseAsync()
    {
        if (_target is null)
        {
            bool stands = !needsCheck() || await check().ConfigureAwait(false);
            _target = stands ? original : new StreamResponseBodyFeature(Stream.Null);
            if (_early is not null)
            {
                _target.Writer.Write(_early.WrittenSpan);
            }
        }

        return _target;
    }

    public void DisableBuffering() => original.DisableBuffering();

    public async Task StartAsync(CancellationToken cancellationToken = default) =>
        await (await ChooseAsync().ConfigureAwait(false)).StartAsync(cancellationToken).ConfigureAwait(false);

    public async Task SendFileAsync(
        string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        await (await ChooseAsync().ConfigureAwait(false)).SendFileAsync(path, offset, count, cancellationToken)
            .ConfigureAwait(false);

    public async Task CompleteAsync() =>
        await (await ChooseAsync().ConfigureAwait(false)).CompleteAsync().ConfigureAwait(false);

    private sealed class BodyWriter(CheckedResponse response) : PipeWriter
    {
        public override bool CanGetUnflushedBytes => true;

        public override long UnflushedBytes =>
            response._target?.Writer.UnflushedBytes ?? response._early?.WrittenCount ?? 0;

        public override Memory<byte> GetMemory(int sizeHint = 0) => response.Buffer.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => response.Buffer.GetSpan(sizeHint);

        public override void Advance(int bytes) => response.Buffer.Advance(bytes);

        public override void CancelPendingFlush() => response._target?.Writer.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => response.Target.Writer.Complete(exception);

        public override async ValueTask CompleteAsync(Exception? exception = null) =>
            await (await response.ChooseAsync().ConfigureAwait(false)).Writer.CompleteAsync(exception)
                .ConfigureAwait(false);

        public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            await (await response.ChooseAsync().ConfigureAwait(false)).Writer.FlushAsync(cancellationToken)
                .ConfigureAwait(false);

        public override async ValueTask<FlushResult> WriteAsync(
            ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default) =>
            await (await response.ChooseAsync().ConfigureAwait(false)).Writer.WriteAsync(source, cancellationToken)
                .ConfigureAwait(false);
    }

    private sealed class BodyStream(CheckedResponse response) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override void Write(byte[] buffer, int offset, int count) =>
            response.Target.Stream.Write(buffer, offset, count);

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            await (await response.ChooseAsync().ConfigureAwait(false)).Stream.WriteAsync(buffer, cancellationToken)
                .ConfigureAwait(false);

        public override void Flush() => response.Target.Stream.Flush();

        public override async Task FlushAsync(CancellationToken cancellationToken) =>
            await (await response.ChooseAsync().ConfigureAwait(false)).Stream.FlushAsync(cancellationToken)
                .ConfigureAwait(false);

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
