using System.Net;
using System.Net.Sockets;
using ActorPhysics.Core.Bft;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests.Bft;

/// <summary>A loopback proxy between a test's nodes that rewrites the dialling member's protocol messages.</summary>
internal sealed class LyingLink : IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<BftMessage, BftMessage> _rewrite;
    private readonly Task _accepting;

    public LyingLink(int port, int target, Func<BftMessage, BftMessage> rewrite)
    {
        (_listener, _rewrite) = (new TcpListener(IPAddress.Loopback, port), rewrite);
        _listener.Start();
        _accepting = AcceptAsync(target);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _listener.Dispose();
    }

    private async Task AcceptAsync(int target)
    {
        while (true)
        {
            _ = CarryAsync(await _listener.AcceptTcpClientAsync(_stop.Token), target);
        }
    }

    /// <summary>A failure closes both ends, and the node dials again.</summary>
    private async Task CarryAsync(TcpClient accepted, int target)
    {
        using TcpClient from = accepted, to = new() { NoDelay = true };
        from.NoDelay = true;
        await to.ConnectAsync(IPAddress.Loopback, target, _stop.Token);
        await Task.WhenAny(RewriteAsync(from.GetStream(), to.GetStream()), to.GetStream().CopyToAsync(from.GetStream(), _stop.Token));
    }

    private async Task RewriteAsync(Stream from, Stream to)
    {
        using var reader = new FrameReader(FrameLimits.Default);
        while (await from.ReadAsync(reader.GetReceiveMemory(), _stop.Token) is > 0 and var bytes)
        {
            using var output = new PooledBuffer();
            reader.Received(bytes);
            while (reader.TryRead(out Frame frame) == FrameReadResult.Frame)
            {
                Rewrite(frame, new FrameWriter(output, FrameLimits.Default));
            }

            await to.WriteAsync(output.WrittenMemory, _stop.Token);
        }
    }

    private void Rewrite(Frame frame, FrameWriter output)
    {
        if (frame.Kind != FrameKind.ClientRequests)
        {
            output.Write(frame.Kind, frame.Body.Span);
            return;
        }

        var requests = new ClientRequestBatchReader(frame.Body.Span);
        var batch = new ClientRequestBatch(output);
        while (requests.TryNext(out ClientRequest request))
        {
            batch.Add(request.Kind == RequestKind.Byzantine ? request with { Operation = BftCodec.Encode(_rewrite(BftCodec.DecodeMessage(request.Operation)!)) } : request);
        }

        batch.Flush();
    }
}
