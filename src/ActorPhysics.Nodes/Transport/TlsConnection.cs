using System.Net;
using System.Net.Sockets;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Transport;

/// <summary>A connection through TLS. The loop polls its socket, and encrypts and decrypts a bounded amount in each turn.</summary>
internal sealed class TlsConnection : Connection, IReadinessHandler, ILoopWork
{
    private const int ReadBytes = 16 * 1024;
    private const int SendBytes = 60 * 1024;
    private const int MaxSendsPerTurn = 16;

    private readonly TlsSession _session;
    private readonly SocketWatch _watch;
    private readonly byte[] _chunk = new byte[ReadBytes];

    // Of the next chunk; null between two reads.
    private ValueTask<int>? _read;

    // The output that is encrypted and has not wholly left.
    private int _sendingBytes;

    public TlsConnection(EventLoop loop, TlsSession session, EndPoint remote, IConnectionHandler handler, TransportOptions options, ILogger logger)
        : base(loop, remote, handler, options, logger)
    {
        _session = session;
        _watch = loop.Watch(Wire.Socket, Readiness.Readable, this);
        Begin();

        // The peer's first frame may have come with the end of the handshake.
        loop.Post(this);
    }

    public override int OutgoingBytes => Output.Count + _sendingBytes;

    public override PeerCertificate Certificate => _session.Peer;

    private PolledStream Wire => _session.Wire;

    public void SocketReady(Readiness ready)
    {
        if ((ready & Readiness.Writable) != 0)
        {
            Frames.EndIfOpen();
            FlushOutput();
        }

        if ((ready & Readiness.Readable) != 0 && IsOpen)
        {
            Wire.OnReadable();
            Receive();
        }
    }

    void ILoopWork.RunOnLoop() => Receive();

    private protected override void FlushOutput()
    {
        int before = OutgoingBytes;
        if (Send() is { } failure)
        {
            Close(CloseReason.Broken($"sending failed: {failure}"));
            return;
        }

        WatchFor();
        OutputMoved(before - OutgoingBytes);
    }

    /// <summary>No poll tells of the records that the stream has taken from the socket already.</summary>
    private protected override void ReadingChanged() => Receive();

    private protected override void EndTransport(bool sayGoodbye)
    {
        _watch.Dispose();
        if (sayGoodbye && Send() is null)
        {
            Wire.Socket.DiscardInput();
        }

        _session.Dispose();

        // The read has ended with the session, and .NET would report its failure as unobserved.
        _ = _read?.AsTask().Exception;
        _read = null;
        Output.Dispose();
    }

    /// <returns>Why the connection is broken, or null.</returns>
    private string? Send()
    {
        Wire.Send();
        for (int sends = 0; sends < MaxSendsPerTurn && !Wire.HasUnsent && !Output.IsEmpty; sends++)
        {
            _sendingBytes = Math.Min(Output.Count, SendBytes);
            if (Encrypt(Output.WrittenMemory[.._sendingBytes]) is { } failure)
            {
                return failure;
            }

            ConsumeOutput(_sendingBytes);
            Wire.Send();
        }

        _sendingBytes = Wire.HasUnsent ? _sendingBytes : 0;
        return Wire.Error == SocketError.Success ? null : Wire.Error.ToString();
    }

    private string? Encrypt(ReadOnlyMemory<byte> frames)
    {
        try
        {
            ValueTask write = _session.Stream.WriteAsync(frames, CancellationToken.None);
            if (!write.IsCompleted)
            {
                return "the peer has begun a second TLS handshake";
            }

            write.GetAwaiter().GetResult();
            return null;
        }
        catch (Exception fault)
        {
            return fault.Message;
        }
    }

    private void Receive()
    {
        while (IsOpen && !IsReadingPaused && TryDecrypt() is { } count)
        {
            if (count > 0)
            {
                Deliver(_chunk.AsSpan(0, count));
            }
            else if (Wire.Error == SocketError.Success)
            {
                ReceivedEnd();
            }
            else
            {
                Close(CloseReason.Broken($"receiving failed: {Wire.Error}"));
            }
        }

        if (IsOpen)
        {
            WatchFor();
        }
    }

    /// <returns>The length of the next chunk; null if it has not arrived, or the connection has broken.</returns>
    private int? TryDecrypt()
    {
        try
        {
            ValueTask<int> read = _read ?? _session.Stream.ReadAsync(_chunk, CancellationToken.None);
            _read = read.IsCompleted ? null : read;
            return _read is null ? read.GetAwaiter().GetResult() : null;
        }
        catch (Exception fault)
        {
            Close(CloseReason.Broken($"receiving failed: {fault.Message}"));
            return null;
        }
    }

    private void Deliver(ReadOnlySpan<byte> rest)
    {
        while (!rest.IsEmpty && IsOpen)
        {
            Span<byte> room = ReceiveSpan();
            int taken = Math.Min(room.Length, rest.Length);
            rest[..taken].CopyTo(room);
            rest = rest[taken..];
            Received(taken);
        }
    }

    private void WatchFor()
    {
        Readiness interest = IsReadingPaused ? Readiness.None : Readiness.Readable;
        _watch.Interest = Output.IsEmpty && !Wire.HasUnsent ? interest : interest | Readiness.Writable;
    }
}
