using System.Text;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Client.Streams;

/// <summary>Converts between the client's types and the machine's messages.</summary>
internal static class StreamMapping
{
    // Replacing a lone surrogate would give two names the same bytes.
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static ByteString Utf8(string text) => UnsafeByteOperations.UnsafeWrap(StrictUtf8.GetBytes(text));

    public static byte[] Encode(StreamRequest request) => StreamRequests.Check(request) is { } refusal ? throw new ArgumentException(refusal) : request.ToByteArray();

    /// <summary>Returns the reply if the request succeeded, and throws its failure otherwise.</summary>
    public static StreamReply Decode(StreamRequest request, in Reply<ReadOnlyMemory<byte>> encoded)
    {
        if (GeneratedMessages.TryParse(StreamReply.Parser, encoded.Result.Span, out StreamReply? reply) && reply.Outcome == StreamOutcome.Done)
        {
            return reply;
        }

        string stream = request.Stream.ToStringUtf8();
        StreamInfo info = ToInfo(reply?.Head ?? new StreamHead());
        throw reply?.Outcome switch
        {
            StreamOutcome.Conflict => new StreamConflictException(stream, info.LastSequence),
            StreamOutcome.Fenced => new StreamFencedException(stream, (request.Commit ?? request.Read?.Consumer)?.Name.ToStringUtf8()),
            StreamOutcome.Cliff => new StreamCliffException(stream, request.Read.From, info.FirstSequence - 1, wasDeleted: request.Read.From > info.TrimmedThrough),
            StreamOutcome.Pinned => new RequestRefusedException(
                ResponseOutcome.Refused, $"stream '{stream}' is pinned, as a journal's streams are: it takes no retention, and no append without Pin."),
            StreamOutcome.PastTheEnd => new RequestRefusedException(ResponseOutcome.Refused, $"stream '{stream}' ends at {info.LastSequence}; a consumer cannot be past its end."),
            _ => new ReplyUnreadableException("expected the reply of a stream machine.", encoded.Coordinate),
        };
    }

    /// <summary>As <see cref="Decode"/>, for an append.</summary>
    public static long LastSequenceOf(ByteString stream, in Reply<ReadOnlyMemory<byte>> encoded)
    {
        var reader = new ProtoReader(encoded.Result.Span);
        bool isDone = reader.Next(out int field) && field == StreamReply.OutcomeFieldNumber && reader.UInt64() == (ulong)StreamOutcome.Done;
        long last = isDone && reader.Next(out field) && field == StreamReply.LastSequenceFieldNumber ? (long)reader.UInt64() : 0;
        return last > 0 ? last : Decode(new StreamRequest { Stream = stream }, encoded).LastSequence;
    }

    public static ReadEvents ToRead(long? from, long to, int limit, bool skipDeleted) => new() { From = from == 0 ? 1 : from ?? 0, To = to, Limit = limit, SkipDeleted = skipDeleted };

    public static RetentionPolicy ToPolicy(StreamRetention retention) => retention is { MaxAge.Ticks: <= 0 } or { MaxBytes: <= 0 } or { MaxEvents: <= 0 }
        ? throw new ArgumentException("The limits of retention must be greater than 0.")
        : new() { MaxAgeMs = (long)Math.Ceiling(retention.MaxAge?.TotalMilliseconds ?? 0), MaxBytes = retention.MaxBytes ?? 0, MaxEvents = retention.MaxEvents ?? 0 };

    public static StreamEvent ToEvent(string stream, EventRecord record) => new(
        stream,
        record.Sequence,
        record.Data.Memory,
        record.Tags.Count == 0 ? [] : [.. record.Tags.Select(tag => tag.ToStringUtf8())],
        DateTimeOffset.FromUnixTimeMilliseconds(
            (long)(record.AppendedAt != 0 ? record.AppendedAt : record.Clock >> StreamRequests.ClockCounterBits)));

    public static StreamInfo ToInfo(StreamHead head) => new()
    {
        LastSequence = head.LastSequence,
        DeletedThrough = head.DeletedThrough,
        TrimmedThrough = head.TrimmedThrough,
        Events = head.Events,
        Bytes = head.Bytes,
        Epoch = head.Epoch,
        IsPinned = head.Pinned,
        Retention = new StreamRetention
        {
            MaxAge = head.Retention is { MaxAgeMs: > 0 and var age } ? TimeSpan.FromMilliseconds(Math.Min(age, long.MaxValue / TimeSpan.TicksPerMillisecond)) : null,
            MaxBytes = head.Retention is { MaxBytes: > 0 and var bytes } ? bytes : null,
            MaxEvents = head.Retention is { MaxEvents: > 0 and var events } ? events : null,
        },
    };
}
