using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Wire.Machines;

/// <summary>An encoded <see cref="EventRecord"/>, read in place.</summary>
internal readonly ref struct EventView
{
    public long Sequence { get; init; }
    public ReadOnlySpan<byte> Data { get; private init; }
    public int TagCount { get; private init; }
    public ulong Clock { get; init; }
    public ulong Group { get; init; }

    /// <summary>Only the machine writes it.</summary>
    public ulong AppendedAt { get; init; }

    public RepeatedBytes Tags => new(TagCount == 0 ? default : Fields, EventRecord.TagsFieldNumber);

    public int SizeBytes => ProtoSize.Of<Encoder, EventView>(this);

    private ReadOnlySpan<byte> Fields { get; init; }

    /// <summary>False if it is malformed or has an unknown field.</summary>
    public static bool TryRead(ReadOnlySpan<byte> encoded, out EventView record)
    {
        ulong sequence = 0, clock = 0, group = 0;
        int tags = 0;
        ReadOnlySpan<byte> data = default;
        var reader = new ProtoReader(encoded);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case EventRecord.SequenceFieldNumber: sequence = reader.UInt64(); break;
                case EventRecord.DataFieldNumber: data = reader.Bytes(); break;
                case EventRecord.TagsFieldNumber:
                    reader.Bytes();
                    tags++;
                    break;
                case EventRecord.ClockFieldNumber: clock = reader.Fixed64(); break;
                case EventRecord.GroupFieldNumber: group = reader.UInt64(); break;
                default: reader.Fail(); break;
            }
        }

        record = new EventView { Fields = encoded, Sequence = (long)sequence, Data = data, TagCount = tags, Clock = clock, Group = group };
        return !reader.Failed;
    }

    public readonly struct Encoder : IProtoEncoder<EventView>
    {
        public static void Encode<TSink>(ref TSink sink, in EventView message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(EventRecord.SequenceFieldNumber, (ulong)message.Sequence);
            sink.Bytes(EventRecord.DataFieldNumber, message.Data);
            foreach (ReadOnlySpan<byte> tag in message.Tags)
            {
                sink.PresentBytes(EventRecord.TagsFieldNumber, tag);
            }

            sink.Fixed64(EventRecord.ClockFieldNumber, message.Clock);
            sink.UInt64(EventRecord.GroupFieldNumber, message.Group);
            sink.UInt64(EventRecord.AppendedAtFieldNumber, message.AppendedAt);
        }
    }
}
