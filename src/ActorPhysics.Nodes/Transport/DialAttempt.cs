using System.Net;
using System.Net.Sockets;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Runtime;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Transport;

/// <summary>Hears the outcome of one <see cref="DialAttempt"/>, on the loop.</summary>
internal interface IDialer
{
    /// <summary>The handler of a connection that this attempt makes.</summary>
    IConnectionHandler NewConnectionHandler { get; }

    void Dialled(Connection connection);

    void DialFailed(string detail);
}

/// <summary>One attempt to connect. It ends in exactly one call of its dialer, within the handshake's time bound, unless it is disposed.</summary>
internal sealed class DialAttempt(
    EventLoop loop, EndPoint address, TlsCredentials? credentials, string expectedName, TransportOptions options, IDialer dialer, ILogger logger)
    : ITimerTarget, IDisposable
{
    // The asynchronous lookups of .NET run on the thread pool.
    private static readonly WorkThreads Resolvers = new("name lookups", maxThreads: 16);

    private readonly CancellationTokenSource _ended = new();
    private TimerHandle _bound;
    private ConnectRace? _race;

    private bool HasEnded => _ended.IsCancellationRequested;

    /// <summary>Begins an attempt. On the loop.</summary>
    /// <param name="loop">Where the connection will live.</param>
    /// <param name="address">Whom to call.</param>
    /// <param name="credentials">For TLS, with <paramref name="expectedName"/> as what the peer must prove; null for plain.</param>
    /// <param name="expectedName">The name that the peer's certificate must hold.</param>
    /// <param name="options">The bounds.</param>
    /// <param name="dialer">Who hears of the outcome.</param>
    /// <param name="logger">For the connection.</param>
    public static DialAttempt Begin(
        EventLoop loop, EndPoint address, TlsCredentials? credentials, string expectedName, TransportOptions options, IDialer dialer, ILogger logger)
    {
        LoopbackRule.Require(address, credentials is not null, "Dialling");
        var attempt = new DialAttempt(loop, address, credentials, expectedName, options, dialer, logger);
        attempt.Start();
        return attempt;
    }

    /// <summary>Gives up; the dialer is not called any more. Nothing happens when the attempt has ended.</summary>
    public void Dispose()
    {
        loop.Disown(this);
        loop.CancelTimer(_bound);
        _race?.Dispose();
        _ended.Cancel();
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag) => Fail("connecting took too long");

    private void Start()
    {
        loop.Own(this);
        _bound = loop.SetTimer(loop.Now + options.HandshakeTimeout, this, tag: 0);
        if (address is IPEndPoint ip)
        {
            Connect([ip.Address], ip.Port);
        }
        else if (credentials is null)
        {
            Connect([IPAddress.Loopback], ((DnsEndPoint)address).Port);
        }
        else
        {
            Resolve((DnsEndPoint)address);
        }
    }

    private void Resolve(DnsEndPoint name)
    {
        IPAddress[] found = [];
        Resolvers.Start(new BlockingJob(() => found = HasEnded ? [] : Dns.GetHostAddresses(name.Host), OnResolved), loop);

        void OnResolved(Exception? fault)
        {
            if (fault is not null)
            {
                Fail(fault.Message);
            }
            else if (!HasEnded)
            {
                Connect(found, name.Port);
            }
        }
    }

    private void Connect(IPAddress[] addresses, int port)
    {
        _race = new ConnectRace(loop, addresses, port, OnConnected);
        _race.Start();
    }

    private void OnConnected(Socket? socket, SocketError error)
    {
        if (socket is null)
        {
            Fail(error.ToString());
        }
        else if (credentials is null)
        {
            Dispose();
            dialer.Dialled(new PlainConnection(loop, socket, address, dialer.NewConnectionHandler, options, logger));
        }
        else
        {
            new HandshakeRun(socket, stream => TlsHandshake.CallAsync(stream, credentials, expectedName), options.HandshakeTimeout, loop, OnSecured)
                .Start(_ended.Token);
        }
    }

    private void OnSecured(TlsSession? session, string failure)
    {
        if (session is null)
        {
            Fail(failure);
        }
        else if (HasEnded)
        {
            session.Dispose();
        }
        else
        {
            Dispose();
            dialer.Dialled(new TlsConnection(loop, session, address, dialer.NewConnectionHandler, options, logger));
        }
    }

    private void Fail(string detail)
    {
        if (!HasEnded)
        {
            Dispose();
            dialer.DialFailed(detail);
        }
    }
}
