using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>
/// The body of a response that is checked when it begins. If it fails the check, nothing of it is sent, so that
/// another response can take its place.
/// </summary>
internal sealed class CheckedResponse : StreamResponseBodyFeature
{
    private readonly Gate _gate;
    private bool _isComplete;

    public CheckedResponse(IHttpResponseBodyFeature original, Func<Task<bool>> check)
        : base(new Gate(original.Stream, check), original) => _gate = (Gate)Stream;

    public override async Task CompleteAsync()
    {
        _isComplete = true;
        await base.CompleteAsync().ConfigureAwait(false);
        if (await _gate.IsOpenAsync().ConfigureAwait(false))
        {
            await PriorFeature!.CompleteAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Call it when the endpoint has ended. It does not start a response that has no body.</summary>
    public async Task EndAsync()
    {
        if (!_isComplete && Writer.UnflushedBytes > 0)
        {
            await Writer.FlushAsync(CancellationToken.None).ConfigureAwait(false);
        }

        await _gate.IsOpenAsync().ConfigureAwait(false);
    }

    private sealed class Gate(Stream body, Func<Task<bool>> check) : Stream
    {
        private Task<bool>? _isOpen;

        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        private Stream Target => IsOpenAsync().GetAwaiter().GetResult() ? body : Null;

        public Task<bool> IsOpenAsync() => _isOpen ??= check();

        public override void Write(byte[] buffer, int offset, int count) => Target.Write(buffer, offset, count);

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await IsOpenAsync().ConfigureAwait(false);
            await Target.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }

        public override void Flush() => Target.Flush();

        public override async Task FlushAsync(CancellationToken cancellationToken)
        {
            await IsOpenAsync().ConfigureAwait(false);
            await Target.FlushAsync(cancellationToken).ConfigureAwait(false);
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
