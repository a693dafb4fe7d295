using System.Net;
using Akka.Event;
using DotNetty.Handlers.Tls;
using DotNetty.Transport.Channels;

namespace ActorPhysics.Akka.Remoting;

/// <summary>
/// Sits between TLS and Akka.Remote in one connection's pipeline. It closes the connection if the handshake fails, and keeps that event from
/// Akka.Remote, which would shut the actor system down. It takes no part in the check of a certificate.
/// </summary>
/// <param name="timeout">After this long, Akka.Remote no longer waits for an outgoing connection.</param>
internal sealed class HandshakeHandler(HandshakeLog failures, ILoggingAdapter log, TimeSpan timeout) : ChannelHandlerAdapter
{
    // A handshake costs both sides far more than a refused connection, which is retried ten times a second.
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>Null for an incoming connection.</summary>
    private TaskCompletionSource<bool>? _awaited;
    private string _peer = "an unknown address";
    private bool _hasSucceeded;
    private bool _hasFailed;

    public override void ChannelActive(IChannelHandlerContext context)
    {
        Begin(context.Channel);
        context.FireChannelActive();
    }

    /// <summary>Call it on the channel's thread, once the channel is connected.</summary>
    public void Begin(IChannel channel)
    {
        bool isOutgoing = channel.Parent is null;
        if (channel.RemoteAddress is IPEndPoint peer)
        {
            _peer = isOutgoing ? FormattableString.Invariant($"{HandshakeLog.HostOf(peer)}:{peer.Port}") : HandshakeLog.HostOf(peer);
        }

        if (isOutgoing)
        {
            _awaited = DotNettyInternals.HandshakeOf(channel);
            _ = channel.EventLoop.Schedule(() => CloseIfAbandoned(channel), timeout);
        }
    }

    public override void UserEventTriggered(IChannelHandlerContext context, object evt)
    {
        if (evt is TlsHandshakeCompletionEvent { IsSuccessful: false } failure)
        {
            Fail(context.Channel, Describe(failure.Exception));
            return;
        }

        _hasSucceeded |= evt is TlsHandshakeCompletionEvent;
        context.FireUserEventTriggered(evt);
    }

    public override void ExceptionCaught(IChannelHandlerContext context, Exception exception)
    {
        if (_hasSucceeded)
        {
            context.FireExceptionCaught(exception);
        }
        else
        {
            Fail(context.Channel, Describe(exception));
        }
    }

    private static string Describe(Exception fault) => fault switch
    {
        // This message would list all bytes that the peer has sent.
        NotSslRecordException => "the peer does not speak TLS",
        { InnerException: { } cause } => Describe(cause),
        IOException => "the connection was closed",
        _ => fault.Message,
    };

    /// <summary>Akka.Remote starts to read from a connection that it takes over. It never closes one that it has stopped waiting for.</summary>
    private void CloseIfAbandoned(IChannel channel)
    {
        if (channel.Open && !channel.Configuration.AutoRead)
        {
            Fail(channel, "the peer did not answer in time");
        }
    }

    private void Fail(IChannel channel, string reason)
    {
        if (_hasFailed)
        {
            return;
        }

        _hasFailed = true;
        failures.Warn(log, _peer, reason);
        _ = channel.CloseAsync();
        if (_awaited is { } awaited)
        {
            _ = channel.EventLoop.Schedule(() => awaited.TrySetException(new IOException(reason)), RetryPause);
        }
    }
}
