using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Client.Connections;

/// <summary>One node's address and the connection to it, when there is one. Guarded by the gate.</summary>
internal sealed class NodeLink(ClientCore core, NodeAddress address, bool isConfigured)
{
    private static long _connections;

    private Task<NodeConnection>? _connecting;

    public NodeAddress Address { get; } = address;

    /// <summary>Whether the user named it; addresses learnt from hints are forgotten when they lead nowhere.</summary>
    public bool IsConfigured { get; } = isConfigured;

    /// <summary>Null while the node is not connected.</summary>
    public NodeConnection? Connection { get; private set; }

    /// <summary>
    /// The node is a fallback, or was lost over a transport on which dialling cannot fail, and has not been heard since. A leader search asks it but does not wait for it.
    /// </summary>
    public bool IsSuspect { get; set; }

    /// <summary>Connects, or joins the attempt that is under way, so that many who need a node dial it once.</summary>
    /// <exception cref="DialException">The node cannot be used; the message says why.</exception>
    public Task<NodeConnection> ConnectAsync()
    {
        lock (core.Gate)
        {
            if (Connection is { } connected)
            {
                return Task.FromResult(connected);
            }

            if (core.LinkTo(Address) is { } successor && successor != this)
            {
                // This link was forgotten meanwhile, and nothing would watch or close its connection.
                return successor.ConnectAsync();
            }

            return _connecting is { IsCompleted: false } ? _connecting : _connecting = core.Options.Dialer(core, this);
        }
    }

    /// <summary>Forgets the connection; another one may be made.</summary>
    public void Lost(NodeConnection connection)
    {
        if (Connection == connection)
        {
            (Connection, IsSuspect) = (null, connection.IsLossy);
        }
    }

    /// <summary>Rises with each connection that any link of this process makes.</summary>
    public long ConnectionNumber { get; private set; }

    public NodeConnection Attach(NodeConnection connection)
    {
        ConnectionNumber = Interlocked.Increment(ref _connections);
        return Connection = connection;
    }
}

/// <summary>A node could not be connected; the message names it and says why.</summary>
internal sealed class DialException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>A connection on which both sides have said hello.</summary>
internal sealed class DialledNode(Stream stream, Wire.Frames.FrameReader reader, Hello peer, int maxBodyBytes) : IDisposable
{
    public Stream Stream { get; } = stream;

    /// <summary>May hold bytes that came right behind the hello.</summary>
    public Wire.Frames.FrameReader Reader { get; } = reader;
    public Hello Peer { get; } = peer;

    /// <summary>The longest body that the node accepts.</summary>
    public int MaxBodyBytes { get; } = maxBodyBytes;

    public void Dispose()
    {
        Stream.Dispose();
        Reader.Dispose();
    }
}
