using System.Net;
using System.Net.Sockets;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Wire.Handshake;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Transport;

/// <summary>
/// Accepts connections for a loop, plain or through TLS. Each begins with <paramref name="newcomers"/> as its handler, who finds out
/// who it is. The number of connections is bounded by the options and by the limit of open files. Past the bound a few more may say hello,
/// so that clients are told why they are refused and peers still get in.
/// </summary>
internal sealed class Listener(
    EventLoop loop,
    TransportOptions options,
    TlsCredentials? credentials,
    IConnectionHandler newcomers,
    ILogger logger) : IReadinessHandler, ITimerTarget, IDisposable
{
    private const int Backlog = 512;
    private const int MaxAcceptsPerTurn = 64;
    private const int MaxOverLimit = 16;

    // An operator can still connect when the node's own files reach into the reserve.
    private const int MinConnections = 8;
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _ended = new();
    private readonly List<Connection> _accepted = [];
    private readonly List<Connection> _overLimit = [];
    private readonly List<(Socket Socket, SocketWatch Watch)> _sockets = [];
    private int _greeting;
    private int _greetingOverLimit;

    /// <summary>Where it listens, with the port that the system chose if none was given.</summary>
    public EndPoint? Address { get; private set; }

    /// <summary>Told why a connection was closed before it could say hello.</summary>
    internal Action<string>? OnRefused { get; init; }

    /// <summary>Binds and listens, at one more address with each call. On the loop.</summary>
    /// <exception cref="TransportConfigurationException">The address is not allowed without TLS, not this machine's, or in use.</exception>
    public void Listen(IPEndPoint address)
    {
        Socket socket = Bind(address, hasTls: credentials is not null, listens: true);
        if (_sockets.Count == 0)
        {
            Address = socket.LocalEndPoint;
            loop.Own(this);
            if (OpenFileLimit.FirstReserved < options.MaxAcceptedConnections)
            {
                TransportLog.FewFiles(logger, OpenFileLimit.Limit, options.MaxAcceptedConnections);
            }
        }

        _sockets.Add((socket, loop.Watch(socket, Readiness.Readable, this)));
        TransportLog.Listening(logger, socket.LocalEndPoint!, credentials is null ? "plain, loopback only" : "TLS");
    }

    void IReadinessHandler.SocketReady(Readiness ready)
    {
        foreach ((Socket listening, SocketWatch watch) in _sockets)
        {
            for (int accepts = 0; accepts < MaxAcceptsPerTurn && TryAccept(listening, watch, out Socket? socket); accepts++)
            {
                Welcome(socket);
            }
        }
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag) => _sockets.ForEach(listening => listening.Watch.Interest = Readiness.Readable);

    /// <summary>Stops accepting; connections that were accepted live on. On the loop.</summary>
    public void Dispose()
    {
        loop.Disown(this);
        _ended.Cancel();
        foreach ((Socket socket, SocketWatch watch) in _sockets)
        {
            watch.Dispose();
            socket.Dispose();
        }

        _sockets.Clear();
    }

    /// <summary>Finds what would keep a listener from this address, without taking a connection.</summary>
    /// <inheritdoc cref="Listen" path="/exception"/>
    internal static void Probe(IPEndPoint address, bool hasTls) => Bind(address, hasTls, listens: false).Dispose();

    private static Socket Bind(IPEndPoint address, bool hasTls, bool listens)
    {
        LoopbackRule.Require(address, hasTls, "Listening at");
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(address);
            if (listens)
            {
                socket.Listen(Backlog);
            }

            socket.Blocking = false;
            return socket;
        }
        catch (SocketException cause)
        {
            socket.Dispose();
            throw new TransportConfigurationException($"Listening at {address} is impossible: {Describe(cause)}", cause);
        }
    }

    private static string Describe(SocketException cause) => cause.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse => "the port is in use by another process.",
        SocketError.AddressNotAvailable => "the address is not one of this machine.",
        SocketError.AccessDenied => "the system does not allow it.",
        _ => cause.Message,
    };

    private bool TryAccept(Socket listening, SocketWatch watch, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out Socket? socket)
    {
        socket = null;
        try
        {
            socket = listening.Accept();
            return true;
        }
        catch (SocketException cause) when (cause.SocketErrorCode is SocketError.WouldBlock or SocketError.ConnectionAborted or SocketError.ConnectionReset)
        {
            return false;
        }
        catch (SocketException cause)
        {
            // Most likely no descriptors are left; polling the listener again at once would only spin.
            TransportLog.AcceptFailed(logger, cause.Message);
            watch.Interest = Readiness.None;
            loop.SetTimer(loop.Now + PauseAfterFailure, this, tag: 0);
            return false;
        }
    }

    private void Welcome(Socket socket)
    {
        EndPoint? remote = socket.RemoteEndPointOrNull();
        _accepted.RemoveAll(static connection => !connection.IsOpen);
        _overLimit.RemoveAll(static connection => !connection.IsOpen || connection.IsEstablished);
        int open = _accepted.Count + _greeting;
        string? limit = open >= options.MaxAcceptedConnections ? $"transport.max-accepted-connections is {options.MaxAcceptedConnections}"
            : open >= MinConnections && OpenFileLimit.IsInReserve(socket) ? $"the node is near its limit of {OpenFileLimit.Limit} open files"
            : null;
        if (remote is null || (limit is not null && _overLimit.Count + _greetingOverLimit >= MaxOverLimit))
        {
            if (remote is not null)
            {
                TransportLog.AcceptRefused(logger, remote, $"too many connections are open: {limit}");
                OnRefused?.Invoke(nameof(GoodbyeReason.Overloaded));
            }

            socket.Dispose();
            return;
        }

        try
        {
            socket.NoDelay = true;
            socket.Blocking = false;
        }
        catch (SocketException cause)
        {
            // Some systems refuse an option on a connection that was reset. The loop would stop polling a listener that throws.
            TransportLog.AcceptRefused(logger, remote, cause.Message);
            socket.Dispose();
            return;
        }

        if (credentials is null)
        {
            Add(new PlainConnection(loop, socket, remote, newcomers, options, logger), limit);
        }
        else
        {
            Greeting(limit)++;
            var handshake = new HandshakeRun(
                socket,
                stream => TlsHandshake.AnswerAsync(stream, credentials),
                options.HandshakeTimeout,
                loop,
                (session, failure) => Admit(session, failure, remote, limit));
            handshake.Start(_ended.Token);
        }
    }

    private ref int Greeting(string? limit) => ref limit is null ? ref _greeting : ref _greetingOverLimit;

    private void Add(Connection connection, string? limit)
    {
        connection.ExceededLimit = limit;
        (limit is null ? _accepted : _overLimit).Add(connection);
    }

    private void Admit(TlsSession? session, string failure, EndPoint remote, string? limit)
    {
        Greeting(limit)--;
        if (_sockets.Count == 0)
        {
            session?.Dispose();
        }
        else if (session is null)
        {
            TransportLog.AcceptRefused(logger, remote, failure);
            OnRefused?.Invoke("Tls");
        }
        else
        {
            Add(new TlsConnection(loop, session, remote, newcomers, options, logger), limit);
        }
    }
}
