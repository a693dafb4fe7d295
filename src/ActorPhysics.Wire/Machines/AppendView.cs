using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Wire.Machines;

/// <summary>An encoded <see cref="StreamRequest"/> that appends. Every replica decodes every append, so it is read in place.</summary>
internal readonly ref struct AppendView
{
    public ReadOnlySpan<byte> Stream { get; private init; }
    public long? ExpectedSequence { get; private init; }
    public long? Epoch { get; private init; }
    public bool Pin { get; private init; }

    /// <summary>The encoded <see cref="AppendEvents"/>.</summary>
    private ReadOnlySpan<byte> Fields { get; init; }

    /// <summary>False for any other request, and for an append with an unknown, repeated or padded field. It checks no limits.</summary>
    public static bool TryRead(ReadOnlySpan<byte> encoded, out AppendView append)
    {
        append = default;
        var request = new ProtoReader(encoded);
        ReadOnlySpan<byte> stream = request.Next(out int field) && field == StreamRequest.StreamFieldNumber ? request.Bytes() : default;
        if (stream.IsEmpty || !request.Next(out field) || field != StreamRequest.AppendFieldNumber)
        {
            return false;
        }

        append = new AppendView { Stream = stream, Fields = request.Bytes() };
        var reader = new ProtoReader(append.Fields);
        int bytes = 0;
        while (reader.Next(out field))
        {
            switch (field)
            {
                case AppendEvents.EventsFieldNumber when EventView.TryRead(reader.Bytes(), out EventView each):
                    bytes += ProtoSize.Delimited(field, each.SizeBytes);
                    break;
                case AppendEvents.ExpectedSequenceFieldNumber: append = append with { ExpectedSequence = (long)reader.UInt64() }; break;
                case AppendEvents.EpochFieldNumber: append = append with { Epoch = (long)reader.UInt64() }; break;
                case AppendEvents.PinFieldNumber: append = append with { Pin = reader.Bool() }; break;
                default: return false;
            }
        }

        var conditions = default(ProtoCounter);
        EncodeConditions(ref conditions, append.ExpectedSequence, append.Epoch, append.Pin);
        return !request.Failed && !reader.Failed
            && encoded.Length == ProtoSize.Delimited(StreamRequest.StreamFieldNumber, stream.Length) + ProtoSize.Delimited(StreamRequest.AppendFieldNumber, bytes + conditions.Bytes);
    }

    /// <summary>The fields of <see cref="AppendEvents"/> that follow its events.</summary>
    public static void EncodeConditions<TSink>(ref TSink sink, long? expectedSequence, long? epoch, bool pin)
        where TSink : struct, IProtoSink, allows ref struct
    {
        if (expectedSequence is { } expected)
        {
            sink.PresentUInt64(AppendEvents.ExpectedSequenceFieldNumber, (ulong)expected);
        }

        if (epoch is { } own)
        {
            sink.PresentUInt64(AppendEvents.EpochFieldNumber, (ulong)own);
        }

        sink.UInt64(AppendEvents.PinFieldNumber, pin ? 1UL : 0);
    }

    public EventEnumerator GetEnumerator() => new(new RepeatedBytes(Fields, AppendEvents.EventsFieldNumber));

    public ref struct EventEnumerator(RepeatedBytes events)
    {
        private RepeatedBytes _events = events;
        private EventView _current;

        public readonly EventView Current => _current;

        public bool MoveNext() => _events.MoveNext() && EventView.TryRead(_events.Current, out _current);
    }
}
