using System.Net.Sockets;
using System.Threading.Tasks.Sources;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Wire.Buffers;

namespace ActorPhysics.Nodes.Transport;

/// <summary>
/// What an <c>SslStream</c> sees of a non-blocking socket that a loop polls. A write ends at once, in a buffer. A read that has to wait continues
/// within <see cref="OnReadable"/>. So TLS runs on the loop's thread alone.
/// </summary>
internal sealed class PolledStream(Socket socket) : ForwardStream(FileAccess.ReadWrite), IValueTaskSource<int>
{
    // One busy connection may not keep the others of its loop waiting for longer. A receive takes about one record of 16 KiB.
    private const int MaxReceivesPerTurn = 32;
    private const int KeepUnsentBytes = 32 * 1024;

    private readonly PooledBuffer _unsent = new();
    private ManualResetValueTaskSourceCore<int> _read;

    // Empty unless a read waits.
    private Memory<byte> _room;
    private int _receivesLeft;
    private bool _isDisposed;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public Socket Socket => socket;

    public bool HasUnsent => !_unsent.IsEmpty;

    /// <summary>The first failure of the socket. To a reader it looks like the end of the stream.</summary>
    public SocketError Error { get; private set; }

    public void OnReadable()
    {
        _receivesLeft = MaxReceivesPerTurn;
        if (!_room.IsEmpty && TryReceive(_room.Span) is { } received)
        {
            EndRead(received);
        }
    }

    /// <summary>Gives the operating system what it takes now.</summary>
    public void Send()
    {
        if (HasUnsent)
        {
            int sent = socket.Send(_unsent.WrittenSpan, SocketFlags.None, out SocketError error);
            Note(error);
            _unsent.Consume(Error == SocketError.Success ? Math.Max(sent, 0) : _unsent.Count);
            _unsent.ReleaseIfIdle(KeepUnsentBytes);
        }
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty || _isDisposed)
        {
            return new ValueTask<int>(0);
        }

        if (TryReceive(buffer.Span) is { } received)
        {
            return new ValueTask<int>(received);
        }

        _read.Reset();
        _room = buffer;
        return new ValueTask<int>(this, _read.Version);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        _unsent.Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>An alert about a refused certificate comes this way.</summary>
    public override void Write(ReadOnlySpan<byte> buffer) => _unsent.Write(buffer);

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    int IValueTaskSource<int>.GetResult(short token) => _read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _read.OnCompleted(continuation, state, token, flags);

    protected override void Dispose(bool disposing)
    {
        if (disposing && !_isDisposed)
        {
            _isDisposed = true;
            socket.Dispose();
            if (!_room.IsEmpty)
            {
                EndRead(received: 0);
            }

            _unsent.Dispose();
        }

        base.Dispose(disposing);
    }

    private void EndRead(int received)
    {
        _room = default;
        _read.SetResult(received);
    }

    private int? TryReceive(Span<byte> room)
    {
        if (_receivesLeft == 0)
        {
            return null;
        }

        int received = socket.Receive(room, SocketFlags.None, out SocketError error);
        Note(error);

        // After a short receive the next would find nothing.
        _receivesLeft = received < room.Length ? 0 : _receivesLeft - 1;
        return error == SocketError.WouldBlock ? null : Math.Max(received, 0);
    }

    private void Note(SocketError error)
    {
        if (Error == SocketError.Success && error != SocketError.WouldBlock)
        {
            Error = error;
        }
    }
}
