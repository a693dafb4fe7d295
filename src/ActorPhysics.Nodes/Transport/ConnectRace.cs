using System.Net;
using System.Net.Sockets;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Wire.Dialing;

namespace ActorPhysics.Nodes.Transport;

/// <summary>
/// Non-blocking connects that a loop polls, until one address accepts. Each gets a head start over the next, so that one that drops packets does
/// not use up the time of all.
/// </summary>
/// <param name="ended">Gets the connected socket, or the last error. It is never called within <see cref="Start"/>, nor after disposal.</param>
internal sealed class ConnectRace(EventLoop loop, IPAddress[] addresses, int port, Action<Socket?, SocketError> ended) : ITimerTarget, IDisposable
{
    private readonly List<SocketWatch> _connecting = [];
    private SocketError _lastError = SocketError.HostNotFound;
    private TimerHandle _next;
    private int _tried;

    public void Start() => TryNextAfter(TimeSpan.Zero);

    public void Dispose()
    {
        loop.CancelTimer(_next);
        foreach (SocketWatch watch in _connecting)
        {
            watch.Dispose();
            watch.Socket.Dispose();
        }

        _connecting.Clear();
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag)
    {
        if (_tried < addresses.Length)
        {
            TryNextAfter(Dialer.HeadStart);
            Connect(addresses[_tried++]);
        }
        else if (_connecting.Count == 0)
        {
            ended(null, _lastError);
        }
    }

    private void TryNextAfter(TimeSpan pause)
    {
        loop.CancelTimer(_next);
        _next = loop.SetTimer(loop.Now + pause, this, tag: 0);
    }

    private void Connect(IPAddress address)
    {
        address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        Socket? socket = null;
        try
        {
            socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false, NoDelay = true };
            socket.Connect(new IPEndPoint(address, port));
        }
        catch (SocketException cause) when (cause.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // The usual case: writable means decided.
        }
        catch (SocketException cause)
        {
            OnFailed(socket, cause.SocketErrorCode);
            return;
        }

        _connecting.Add(loop.Watch(socket!, Readiness.Writable, new Candidate(this, socket!)));
    }

    private void OnDecided(Socket socket)
    {
        SocketWatch watch = _connecting.First(each => each.Socket == socket);
        _connecting.Remove(watch);
        watch.Dispose();
        SocketError error = socket.TakeError();
        if (error == SocketError.Success)
        {
            Dispose();
            ended(socket, error);
        }
        else
        {
            OnFailed(socket, error);
        }
    }

    private void OnFailed(Socket? socket, SocketError error)
    {
        socket?.Dispose();
        _lastError = error;
        TryNextAfter(TimeSpan.Zero);
    }

    private sealed class Candidate(ConnectRace race, Socket socket) : IReadinessHandler
    {
        public void SocketReady(Readiness ready) => race.OnDecided(socket);
    }
}
