using System.Net;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Nodes.Transport;

/// <summary>
/// One peer: being dialled, being greeted, connected, or waiting for the next attempt; the node with the higher id only waits to be called.
/// </summary>
internal sealed class Peer(PeerConnections owner, NodeId node, EndPoint address) : IDialer, IConnectionHandler, ITimerTarget
{
    private readonly Backoff _backoff = new(owner.Options.MinReconnectBackoff, owner.Options.MaxReconnectBackoff, () => (double)owner.Random.NextBits() / ulong.MaxValue);
    private int _failedDials;
    private readonly bool _dials = owner.Local.Node.CompareTo(node) < 0;
    private readonly Dictionary<EndPoint, string> _lastTrouble = [];
    private DialAttempt? _attempt;
    /// <summary>Dialled, our hello sent, theirs not yet here.</summary>
    private Connection? _greeting;
    private TimerHandle _nextAttempt;
    private MonotonicTime _connectedAt;
    private (ProcessRun Last, ProcessRun Previous) _runs;
    private EndPoint _dialled = address;
    private bool _ended;

    /// <summary>The connection over which messages travel; null while there is none.</summary>
    public Connection? Connection { get; private set; }

    /// <summary>Where the next attempt goes.</summary>
    public EndPoint Address { get; set; } = address;

    IConnectionHandler IDialer.NewConnectionHandler => this;

    public void Begin()
    {
        if (_dials)
        {
            Dial();
        }
        else
        {
            _nextAttempt = owner.Loop.SetTimer(owner.Loop.Now + owner.Options.IdleTimeout, this, tag: 0);
        }
    }

    public void End(CloseReason reason)
    {
        _ended = true;
        owner.Loop.CancelTimer(_nextAttempt);
        _attempt?.Dispose();
        _attempt = null;
        _greeting?.Close(reason);
        Connection?.Close(reason);
    }

    /// <summary>Both hellos are exchanged and accepted.</summary>
    public void Establish(Connection connection, Hello theirs)
    {
        Connection?.Close(CloseReason.Local(new Goodbye(GoodbyeReason.Replaced, "A newer connection took this one's place.")));
        connection.Handler = this;
        Connection = connection;
        _connectedAt = owner.Loop.Now;
        _lastTrouble.Clear();
        if (theirs.Run != _runs.Last)
        {
            // A run never comes back after a restart, so two of them are alive.
            if (theirs.Run == _runs.Previous)
            {
                TransportLog.DuplicateNode(owner.Logger, node, connection.RemoteEndPoint);
            }

            _runs = (theirs.Run, _runs.Last);
        }

        TransportLog.PeerConnected(owner.Logger, node, connection.RemoteEndPoint);
        owner.Connected(node, theirs.Run);
    }

    public void Dialled(Connection connection)
    {
        _attempt = null;
        _greeting = connection;
        connection.TrySend(owner.Local.Introduce(owner.Options), ControlFrames.Encoder);
    }

    public void DialFailed(string detail)
    {
        _attempt = null;
        Trouble(detail);
        DialLater();
    }

    public void FrameArrived(Connection connection, in Frame frame)
    {
        if (connection == Connection)
        {
            owner.Dispatch(node, connection, frame);
        }
        else if (frame.Kind != FrameKind.Hello || !Hello.TryRead(frame.Body.Span, out Hello? theirs))
        {
            connection.Close(CloseReason.Malformed($"the first frame is not a readable {FrameKind.Hello}"));
        }
        else
        {
            Judge(connection, theirs);
        }
    }

    public void OutputDrained(Connection connection)
    {
        // The protocol repeats what was refused; there is nobody to tell.
    }

    public void ConnectionClosed(Connection connection, CloseReason reason)
    {
        if (connection == _greeting)
        {
            _greeting = null;
            Trouble(reason.Detail);
            DialLater();
        }
        else if (connection == Connection)
        {
            Connection = null;
            TransportLog.PeerLost(owner.Logger, node, reason.Detail);
            if (owner.Loop.Now - _connectedAt >= owner.Options.MaxReconnectBackoff)
            {
                // A connection that held shows that the peer was well; one that breaks at once must not be repeated in a tight circle.
                _failedDials = 0;
            }

            owner.Disconnected(node, reason.Detail);
            DialLater();
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_dials)
        {
            Dial();
        }
        else if (_runs.Last == default)
        {
            TransportLog.NeverCalled(owner.Logger, node, owner.Local.Node);
        }
    }

    private void Judge(Connection connection, Hello theirs)
    {
        switch (HandshakeRules.Judge(owner.Local.Introduce(owner.Options), theirs, node))
        {
            case HandshakeVerdict.Refused refused:
                connection.Close(CloseReason.Refused(refused.Goodbye));
                break;
            default:
                _greeting = null;
                connection.Establish(theirs.MaxBodyBytes, owner.LongestSilence);
                Establish(connection, theirs);
                break;
        }
    }

    private void Dial()
    {
        if (!_ended)
        {
            _dialled = Address;
            _attempt = DialAttempt.Begin(
                owner.Loop, _dialled, owner.Credentials, owner.ExpectedNameOf(node), owner.Options, this, owner.Logger);
        }
    }

    private void DialLater()
    {
        if (_dials && !_ended)
        {
            _nextAttempt = owner.Loop.SetTimer(owner.Loop.Now + _backoff.Pause(_failedDials++), this, tag: 0);
        }
    }

    /// <summary>Logs a failed attempt unless it repeats the last at that address.</summary>
    private void Trouble(string detail)
    {
        if (detail != _lastTrouble.GetValueOrDefault(_dialled) && !_ended)
        {
            _lastTrouble[_dialled] = detail;
            TransportLog.PeerUnreachable(owner.Logger, node, _dialled, detail);
        }
    }
}
