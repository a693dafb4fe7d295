using System.Net;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Benchmarks.Light;

/// <summary>
/// The speed limit of this code: the shipped loop, transport, journal and client protocol, and nothing between them. The first of three nodes copies commands
/// to the others and answers when two have them on disk. It elects nobody, checks nothing, applies nothing and proves nothing: it only tells how much of
/// the time that a write takes is the protocol's. <c>actorphysics bench write</c> measures it like any cluster.
/// </summary>
internal sealed class LightNode : IDisposable
{
    private const int Nodes = 3;
    private static readonly ClusterId Cluster = new(1);

    private readonly EventLoop _loop;
    private readonly WriteAheadJournal _journal;
    private readonly Listener _listener;
    private readonly PeerConnections _peers;
    private readonly IPEndPoint _address;
    private readonly int _number;
    private readonly int _basePort;

    /// <param name="number">From 1; the first leads.</param>
    public LightNode(int number, int basePort, string folder)
    {
        (_number, _basePort) = (number, basePort);
        _address = AddressOf(number);
        _loop = new EventLoop(new EventLoopOptions { Name = $"light-{number}" }, NullLogger.Instance);
        _journal = WriteAheadJournal.Open(Directory.CreateDirectory(folder).FullName);
        var local = new LocalNode(Cluster, new NodeId((ulong)number), new ProcessRun((ulong)Environment.ProcessId), "light speed", VersionRange.Supported);
        var options = new TransportOptions();
        _peers = new PeerConnections(_loop, local, options, credentials: null, new SystemRandomSource(), NullLogger.Instance);
        var log = new LightLog(_loop, _journal);
        if (number == 1)
        {
            var leader = new LightLeader(_loop, _peers, log, local, [.. Enumerable.Range(2, Nodes - 1).Select(follower => new NodeId((ulong)follower))]);
            _peers.Handle(FrameKind.LineMessages, leader);
            _listener = new Listener(_loop, options, null, new Gatekeeper(local, options, _peers, leader), NullLogger.Instance);
        }
        else
        {
            _peers.Handle(FrameKind.LineMessages, new LightFollower(_peers, log));
            _listener = new Listener(_loop, options, null, new Gatekeeper(local, options, _peers, NoClients.Instance), NullLogger.Instance);
        }
    }

    public void Run()
    {
        _loop.Start();
        _loop.InvokeAsync(() =>
        {
            _listener.Listen(_address);
            foreach (int peer in Enumerable.Range(1, Nodes).Where(peer => peer != _number && (peer == 1 || _number == 1)))
            {
                _peers.AddPeer(new NodeId((ulong)peer), AddressOf(peer));
            }
        }).GetAwaiter().GetResult();
        Console.WriteLine("ready");
        _loop.Completion.GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        _loop.Dispose();
        _journal.Dispose();
    }

    private IPEndPoint AddressOf(int number) => new(IPAddress.Loopback, _basePort + number - 1);

    private sealed class NoClients : IClientHost
    {
        public static NoClients Instance { get; } = new();

        public void ClientConnected(Connection connection, Hello hello, ProtocolVersion version) => connection.Close(CloseReason.ShuttingDown);
    }
}

/// <summary>Appends batches to the journal and tells on the loop how many are durable.</summary>
internal sealed class LightLog(EventLoop loop, WriteAheadJournal journal) : IJournalCallback, ILoopWork
{
    // As in a cluster: old records are deleted, so that segments are used again.
    private const ulong Kept = 10_000;

    private readonly JournalStreamId _stream = new(new GroupId(1), new ReplicaId(1));
    private JournalSequence _next;
    private ulong _durable;
    private int _posted;

    /// <summary>Hears on the loop how many batches are durable.</summary>
    public Action<ulong> OnDurable { get; set; } = _ => { };

    public void Append(ReadOnlyMemory<byte> batch)
    {
        if (_next == JournalSequence.Zero)
        {
            journal.Replay(_stream);
            _next = JournalSequence.First;
        }

        journal.Append(_stream, _next, [new JournalRecord(batch, guarded: false)], new PersistTicket(_next.Value), this);
        if (_next.Value > Kept && _next.Value % Kept == 0)
        {
            journal.DeleteThrough(_stream, new JournalSequence(_next.Value - Kept));
        }

        _next = _next.Next;
    }

    public void Durable(PersistTicket ticket)
    {
        Volatile.Write(ref _durable, ticket.Value);
        if (Interlocked.Exchange(ref _posted, 1) == 0)
        {
            loop.Post(this);
        }
    }

    public void Failed(PersistTicket ticket, JournalFault fault) => Environment.FailFast(fault.ToString());

    public void RunOnLoop()
    {
        Interlocked.Exchange(ref _posted, 0);
        OnDurable(Volatile.Read(ref _durable));
    }
}

/// <summary>Writes down what the first node sends, and says how many batches are durable.</summary>
internal sealed class LightFollower : IPeerFrameHandler, IFrameEncoder<ulong>
{
    private readonly LightLog _log;

    public LightFollower(PeerConnections peers, LightLog log)
    {
        _log = log;
        log.OnDurable = durable => peers.TrySend(new NodeId(1), durable, this);
    }

    public string? FrameArrived(NodeId from, ReadOnlySpan<byte> body)
    {
        _log.Append(body.ToArray());
        return null;
    }

    public void Encode(in ulong message, FrameWriter frames) => frames.Write(FrameKind.LineMessages, BitConverter.GetBytes(message));
}
