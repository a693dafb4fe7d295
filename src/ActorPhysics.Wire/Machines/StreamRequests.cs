using System.Diagnostics.CodeAnalysis;
using System.Text.Unicode;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using Operation = ActorPhysics.Wire.Protos.Streams.StreamRequest.OperationOneofCase;

namespace ActorPhysics.Wire.Machines;

/// <summary>Decodes and checks requests of the <c>stream</c> machine, for the client and the machine alike.</summary>
internal static class StreamRequests
{
    /// <summary>A shard's clock is the log's time in milliseconds, followed by a counter of so many bits.</summary>
    public const int ClockCounterBits = 16;

    /// <summary>The first version of the machine that checks the epoch of a change to a blob.</summary>
    public const int BlobEpochVersion = 2;

    /// <summary>From this version on, shards with the same slot use different clocks, and a shard notes the gap before each epoch.</summary>
    public const int OwnClocksVersion = 3;

    /// <summary>A clock has so many sequence offsets. Each shard takes one, by its group's id.</summary>
    public const int SlotsPerClock = 32;

    public const string Malformed = "This is not a request of the stream machine.";

    private const string Negative = "Sequence numbers and limits cannot be negative.";

    private static readonly MessageParser<StreamRequest> Parser = StreamRequest.Parser.WithDiscardUnknownFields(true);

    /// <summary>Finds the stream's name without decoding the rest.</summary>
    public static bool TryGetStream(ReadOnlySpan<byte> encoded, out ReadOnlySpan<byte> stream)
    {
        var reader = new ProtoReader(encoded);
        stream = reader.Next(out int field) && field == StreamRequest.StreamFieldNumber ? reader.Bytes() : default;
        return !stream.IsEmpty;
    }

    /// <summary>Returns why the machine refuses the command, or null.</summary>
    public static string? CheckCommand(ReadOnlySpan<byte> encoded) =>
        AppendView.TryRead(encoded, out AppendView append) ? Check(append) : TryRead(encoded, isQuery: false, out _, out string? refusal) ? null : refusal;

    /// <summary>Whether it is a valid command that only opens a consumer or commits its position.</summary>
    public static bool IsConsumerCommand(ReadOnlySpan<byte> encoded) =>
        TryRead(encoded, isQuery: false, out StreamRequest? request, out _) && request.OperationCase is Operation.OpenConsumer or Operation.Commit;

    /// <summary>Reads any request but an append, which is for <see cref="AppendView"/>.</summary>
    public static bool TryRead(ReadOnlySpan<byte> encoded, bool isQuery, [NotNullWhen(true)] out StreamRequest? request, [NotNullWhen(false)] out string? refusal)
    {
        // The size differs if a field is unknown or repeated. Ignoring a later build's field would apply half a command.
        if (!GeneratedMessages.TryParse(Parser, encoded, out request) || request.CalculateSize() != encoded.Length || request.OperationCase == Operation.None
            || TryGetStream(encoded, out _) == request.Stream.IsEmpty || request is { HasBlobEpoch: true, OperationCase: not (Operation.PutBlob or Operation.DeleteBlobs) })
        {
            refusal = Malformed;
            return false;
        }

        refusal = isQuery == (request.OperationCase >= Operation.Describe) ? Check(request) : "A stream command was sent as a query, or a query as a command.";
        return refusal is null;
    }

    /// <summary>Returns the limit that the request breaks, or null.</summary>
    public static string? Check(StreamRequest request)
    {
        if (request.OperationCase is Operation.ReadFeed or Operation.ReadClock)
        {
            return request.Stream.IsEmpty ? CheckText((request.ReadFeed?.Tag ?? ByteString.Empty).Span, "A tag", 0) : "A feed belongs to no stream.";
        }

        return CheckName(request.Stream.Span) ?? request.OperationCase switch
        {
            Operation.Append => Malformed,
            Operation.Delete when request.Delete.Through < 0 => Negative,
            Operation.SetRetention when request.SetRetention is { MaxAgeMs: < 0 } or { MaxBytes: < 0 } or { MaxEvents: < 0 } => Negative,
            Operation.OpenConsumer => CheckConsumer(request.OpenConsumer.Name, request.OpenConsumer.Position),
            Operation.Commit => CheckConsumer(request.Commit.Name, request.Commit.Position),
            Operation.DeleteConsumer => CheckConsumer(request.DeleteConsumer, 0),
            Operation.PutBlob => request.PutBlob.Data.Length > StreamLimits.MaxBlobBytes
                ? $"A blob has at most {StreamLimits.MaxBlobBytes} bytes."
                : CheckText(request.PutBlob.Key.Span, "A blob's key"),
            Operation.DeleteBlobs => CheckText(request.DeleteBlobs.Span, "A prefix", 0),
            Operation.Read when request.Read is { From: < 0 } or { To: < 0 } or { Limit: < 0 } => Negative,
            _ => null,
        };
    }

    /// <inheritdoc cref="Check(StreamRequest)"/>
    public static string? Check(in AppendView append)
    {
        if (CheckName(append.Stream) is { } badName)
        {
            return badName;
        }

        long bytes = 0, items = 0, previous = 0;
        foreach (EventView each in append)
        {
            if (previous == StreamLimits.MaxSequence || each.Sequence > StreamLimits.MaxSequence || (each.Sequence != 0 && each.Sequence <= previous))
            {
                return $"The sequence numbers of an append must rise, between 1 and {StreamLimits.MaxSequence}.";
            }

            foreach (ReadOnlySpan<byte> tag in each.Tags)
            {
                if (CheckText(tag, "A tag", 0) is { } refusal)
                {
                    return refusal;
                }
            }

            previous = Math.Max(each.Sequence, previous + 1);
            bytes += ProtoSize.Delimited(AppendEvents.EventsFieldNumber, each.SizeBytes);
            items += 1 + each.TagCount;
        }

        return items == 0 ? "An append needs at least one event."
            : items > StreamLimits.MaxAppendItems ? $"The append has {items} events and tags; the limit is {StreamLimits.MaxAppendItems}."
            : CheckAppendBytes(bytes) ?? (append.ExpectedSequence < 0 ? Negative : null);
    }

    public static string? CheckName(ReadOnlySpan<byte> stream) => CheckText(stream, "A stream's name");

    public static string? CheckAppendBytes(long bytes) => bytes > StreamLimits.MaxAppendBytes ? $"The append is too large: its size limit is {StreamLimits.MaxAppendBytes} bytes." : null;

    private static string? CheckConsumer(ByteString name, long position) => position < 0 ? Negative : CheckText(name.Span, "A consumer's name");

    private static string? CheckText(ReadOnlySpan<byte> text, string what, int minBytes = 1) =>
        text.Length >= minBytes && text.Length <= StreamLimits.MaxNameBytes && Utf8.IsValid(text) ? null : $"{what} has {minBytes} to {StreamLimits.MaxNameBytes} bytes of UTF-8.";
}
