using System.Net;

namespace ActorPhysics.Effects;

/// <summary>
/// A request body that goes to one URL only, so that a client which follows a 307 or 308 cannot deliver it elsewhere. That URL is
/// the one of the first transmission: a base address or service discovery may change it until then.
/// </summary>
internal sealed class SingleTargetContent(ReadOnlyMemory<byte> payload, HttpRequestMessage request) : HttpContent
{
    private Uri? _target;

    public bool IsRedirected => _target is not null && _target != request.RequestUri;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
        stream.WriteAsync(Payload(), cancellationToken).AsTask();

    protected override void SerializeToStream(Stream stream, TransportContext? context, CancellationToken cancellationToken) => stream.Write(Payload().Span);

    protected override bool TryComputeLength(out long length)
    {
        length = payload.Length;
        return true;
    }

    private ReadOnlyMemory<byte> Payload()
    {
        _target ??= request.RequestUri;
        return IsRedirected ? throw new HttpRequestException($"The request was redirected to {request.RequestUri}") : payload;
    }
}
