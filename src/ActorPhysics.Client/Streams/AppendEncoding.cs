using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Streams;

/// <summary>Encodes a <see cref="StreamRequest"/> that appends, without building its messages.</summary>
internal readonly struct AppendEncoding(IReadOnlyList<NewEvent> events, AppendOptions options) : IProtoEncoder<AppendEncoding>, IProtoEncoder<NewEvent>
{
    private readonly IReadOnlyList<NewEvent> _events = events;
    private readonly AppendOptions _options = options;

    /// <param name="stream">The name in UTF-8.</param>
    /// <exception cref="ArgumentException">The append breaks a limit.</exception>
    public static byte[] ToCommand(ReadOnlySpan<byte> stream, IReadOnlyList<NewEvent> events, AppendOptions options)
    {
        ArgumentNullException.ThrowIfNull(events);
        long dataBytes = 0;
        for (int i = 0; i < events.Count; i++)
        {
            dataBytes += events[i].Data.Length;
        }

        // What is far too large is not copied.
        if ((StreamRequests.CheckName(stream) ?? StreamRequests.CheckAppendBytes(dataBytes)) is { } early)
        {
            throw new ArgumentException(early);
        }

        var body = new AppendEncoding(events, options);
        int bodyBytes = ProtoSize.Of<AppendEncoding, AppendEncoding>(body);
        byte[] command = new byte[ProtoSize.Delimited(StreamRequest.StreamFieldNumber, stream.Length) + ProtoSize.Delimited(StreamRequest.AppendFieldNumber, bodyBytes)];
        var writer = new ProtoWriter(command);
        writer.Bytes(StreamRequest.StreamFieldNumber, stream);
        writer.Delimiter(StreamRequest.AppendFieldNumber, bodyBytes);
        Encode(ref writer, body);
        return StreamRequests.CheckCommand(command) is { } refusal ? throw new ArgumentException(refusal) : command;
    }

    public static void Encode<TSink>(ref TSink sink, in AppendEncoding message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        for (int i = 0; i < message._events.Count; i++)
        {
            sink.Message<AppendEncoding, NewEvent>(AppendEvents.EventsFieldNumber, message._events[i]);
        }

        AppendView.EncodeConditions(ref sink, message._options.ExpectedSequence, message._options.Epoch, message._options.Pin);
    }

    public static void Encode<TSink>(ref TSink sink, in NewEvent message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.UInt64(EventRecord.SequenceFieldNumber, (ulong)message.Sequence);
        sink.Bytes(EventRecord.DataFieldNumber, message.Data.Span);
        if (message.Tags is { Count: > 0 } tags)
        {
            foreach (string tag in tags.Count == 1 ? tags : tags.Distinct())
            {
                sink.PresentBytes(EventRecord.TagsFieldNumber, StreamMapping.Utf8(tag).Span);
            }
        }
    }
}
