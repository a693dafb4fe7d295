using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Client.Connections;

/// <summary>Connects to a node: TCP, TLS when it is configured, then the handshake, all within the connect timeout.</summary>
internal static class ClientHandshake
{
    // More than everything that surrounds a payload in a frame.
    private const int EnvelopeBytes = 1024;

    /// <exception cref="DialException">The node cannot be used; the message says why.</exception>
    public static async Task<DialledNode> DialAsync(ClientOptions options, NodeAddress address, Hello ours, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(TimeLimit.ForTimer(options.ConnectTimeout), options.Clock);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        Stream? stream = null;
        try
        {
            stream = await Dialer.DialAsync(new DnsEndPoint(address.Host, address.Port), TlsFor(options.Tls, address), KeepAlive, patience.Token).ConfigureAwait(false);
            return await ShakeHandsAsync(stream, options, address, ours, patience.Token).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is SocketException or IOException or AuthenticationException or OperationCanceledException or DialException)
        {
            if (stream is not null)
            {
                await stream.DisposeAsync().ConfigureAwait(false);
            }

            throw fault as DialException ?? new DialException($"{address}: {Explain(fault)}", fault);
        }
    }

    private static string Explain(Exception fault) => fault switch
    {
        OperationCanceledException => "no answer in time.",
        SocketException socket => $"{socket.SocketErrorCode}.",
        _ => fault.Message,
    };

    private static SslClientAuthenticationOptions? TlsFor(ClientTlsOptions? tls, NodeAddress address)
    {
        if (tls is null)
        {
            return null;
        }

        tls = Reloaded(tls, address);
        SslClientAuthenticationOptions options = TlsPolicy.ForDialing(address.Host, tls.TrustedRoots, matchHost: false);
        if (tls is { Certificate: { } own, Intermediates: { } chain })
        {
            options.ClientCertificateContext = SslStreamCertificateContext.Create(own, chain, offline: true);
        }
        else
        {
            options.ClientCertificates = tls.Certificate is { } certificate ? [certificate] : null;
        }

        return options;
    }

    private static ClientTlsOptions Reloaded(ClientTlsOptions tls, NodeAddress address)
    {
        try
        {
            return tls.Reload is not { } reload ? tls : reload() ?? throw new InvalidOperationException("it returned null.");
        }
        catch (Exception fault)
        {
            throw new DialException($"{address}: {nameof(ClientTlsOptions)}.{nameof(tls.Reload)} failed: {fault.Message}", fault);
        }
    }

    /// <summary>
    /// Has the operating system close an idle connection whose packets are lost for six seconds. The node's kernel answers these probes, so a paused
    /// process is not taken for a broken link. <see cref="SilenceWatch"/> covers connections that are in use.
    /// </summary>
    private static void KeepAlive(Socket socket)
    {
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 3);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, optionValue: true);
    }

    private static void RequireProvenName(Stream stream, ClientOptions options, NodeAddress address, Hello theirs)
    {
        if (stream is not SslStream secure)
        {
            return;
        }

        string name = NodeName.Of(options.Tls!.NodeNamePattern, theirs.Node, theirs.Cluster);
        if (secure.RemoteCertificate is not X509Certificate2 shown || !shown.MatchesHostname(name, allowWildcards: false, allowCommonName: true))
        {
            throw new DialException(
                $"{address}: calls itself {theirs.Node}, and its certificate does not prove {name}. If the nodes have "
                + "their own pattern of names, give it as --node-name-pattern, or as NodeNamePattern in code.");
        }
    }

    private static async Task<DialledNode> ShakeHandsAsync(
        Stream stream, ClientOptions options, NodeAddress address, Hello ours, CancellationToken cancellation)
    {
        using var output = new PooledBuffer();
        var writer = new FrameWriter(output, FrameLimits.BeforeHello);
        writer.Begin(FrameKind.Hello);
        ours.WriteTo(output);
        writer.End();
        await stream.WriteAsync(output.WrittenMemory, cancellation).ConfigureAwait(false);

        var reader = new FrameReader(FrameLimits.BeforeHello);
        try
        {
            Hello theirs = await HearAsync(stream, reader, address, cancellation).ConfigureAwait(false);
            if (HandshakeRules.Judge(ours, theirs) is HandshakeVerdict.Refused refused)
            {
                throw new DialException($"{address}: {refused.Goodbye.Reason}. {refused.Goodbye.Detail}");
            }

            if (!theirs.IsNode)
            {
                throw new DialException($"{address}: the server is not a node.");
            }

            RequireProvenName(stream, options, address, theirs);
            int maxBodyBytes = Math.Min(theirs.MaxBodyBytes, FrameLimits.Default.MaxBodyBytes);
            if (maxBodyBytes < options.MaxPayloadBytes + EnvelopeBytes)
            {
                throw new DialException($"{address}: accepts {theirs.MaxBodyBytes} bytes in a frame, too few for payloads of {options.MaxPayloadBytes}.");
            }

            reader.Limit(FrameLimits.Default);
            return new DialledNode(stream, reader, theirs, maxBodyBytes);
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    private static async Task<Hello> HearAsync(Stream stream, FrameReader reader, NodeAddress address, CancellationToken cancellation)
    {
        Frame frame;
        FrameReadResult result;
        while ((result = reader.TryRead(out frame)) == FrameReadResult.NeedsMore)
        {
            int received = await stream.ReadAsync(reader.GetReceiveMemory(), cancellation).ConfigureAwait(false);
            if (received == 0)
            {
                string hint = stream is SslStream
                    ? ""
                    : " If it uses TLS, give --ca, --certificate and --key, or Tls in code.";
                throw new DialException($"{address}: closed the connection during the handshake.{hint}");
            }

            reader.Received(received);
        }

        if (result == FrameReadResult.Frame && frame.Kind == FrameKind.Hello && Hello.TryRead(frame.Body.Span, out Hello? hello))
        {
            return hello;
        }

        if (result == FrameReadResult.Frame && frame.Kind == FrameKind.Goodbye && Goodbye.TryRead(frame.Body.Span, out Goodbye? goodbye))
        {
            throw new DialException($"{address}: refused us: {goodbye.Reason}. {goodbye.Detail}");
        }

        throw new DialException($"{address}: the server does not speak this protocol.");
    }
}
