using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Threading.Channels;

namespace ActorPhysics.Peers;

/// <summary>A request, whose body is a put, or the answer with the same id, whose body is one byte: 1 for committed, 0 for failed.</summary>
internal readonly record struct Frame(int Id, byte[] Body);

/// <summary>Carries pipelined frames over TCP: the body's length, the id, the body. Frames that wait together go out in one write.</summary>
internal sealed class Connection(Socket socket) : IDisposable
{
    public const int LongestBody = 2 << 20;
    private const int HeaderBytes = 8;
    private const int BufferBytes = 64 << 10;

    private readonly NetworkStream _stream = new(socket, ownsSocket: true);
    private readonly Channel<Frame> _outgoing = Channel.CreateUnbounded<Frame>(new() { SingleReader = true });

    public void Send(Frame frame) => _outgoing.Writer.TryWrite(frame);

    /// <summary>Sends and receives until either side closes the connection.</summary>
    public async Task RunAsync(Action<Frame> receive)
    {
        socket.NoDelay = true;
        Task ended = await Task.WhenAny(WriteAsync(), ReadAsync(receive));
        if (ended.Exception?.InnerException is { } failure and not (IOException or ObjectDisposedException))
        {
            Console.Error.WriteLine($"closing a connection: {failure.Message}");
        }

        Dispose();
    }

    public void Dispose()
    {
        _outgoing.Writer.TryComplete();
        _stream.Dispose();
    }

    private async Task WriteAsync()
    {
        ArrayBufferWriter<byte> buffer = new(BufferBytes);
        while (await _outgoing.Reader.WaitToReadAsync())
        {
            while (buffer.WrittenCount < BufferBytes && _outgoing.Reader.TryRead(out Frame frame))
            {
                Span<byte> header = buffer.GetSpan(HeaderBytes);
                BinaryPrimitives.WriteInt32LittleEndian(header, frame.Body.Length);
                BinaryPrimitives.WriteInt32LittleEndian(header[sizeof(int)..], frame.Id);
                buffer.Advance(HeaderBytes);
                buffer.Write(frame.Body);
            }

            await _stream.WriteAsync(buffer.WrittenMemory);
            buffer.ResetWrittenCount();
        }
    }

    private async Task ReadAsync(Action<Frame> receive)
    {
        var reader = PipeReader.Create(_stream, new(bufferSize: BufferBytes));
        ReadResult read;
        do
        {
            read = await reader.ReadAsync();
            ReadOnlySequence<byte> rest = read.Buffer;
            while (TryTake(ref rest, out Frame frame))
            {
                receive(frame);
            }

            reader.AdvanceTo(rest.Start, rest.End);
        }
        while (!read.IsCompleted);
    }

    private static bool TryTake(ref ReadOnlySequence<byte> bytes, out Frame frame)
    {
        frame = default;
        SequenceReader<byte> reader = new(bytes);
        if (!reader.TryReadLittleEndian(out int length) || !reader.TryReadLittleEndian(out int id))
        {
            return false;
        }

        if (length is < 1 or > LongestBody)
        {
            throw new InvalidDataException($"a frame has a body of {length} bytes");
        }

        if (!reader.TryReadExact(length, out ReadOnlySequence<byte> body))
        {
            return false;
        }

        frame = new(id, body.ToArray());
        bytes = reader.UnreadSequence;
        return true;
    }
}
