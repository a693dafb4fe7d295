using ActorPhysics.Akka.Protos;
using ActorPhysics.Client.Streams;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Serialization;
using Google.Protobuf;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Turns events and snapshots into the messages of plugins.proto and back, with the actor system's serializers.</summary>
internal sealed class PayloadCodec(ActorSystem system, string? defaultSerializer = null)
{
    // No UTF-8 text starts with this byte, so what the command line appended is never taken for an actor's event.
    private const byte Marker = 0xFF;

    public static bool IsJournalEvent(StreamEvent stored) => stored.Data.Span is [Marker, ..];

    public static JournalEvent Parse(StreamEvent stored) => IsJournalEvent(stored)
        ? JournalEvent.Parser.ParseFrom(stored.Data.Span[1..])
        : throw new InvalidDataException($"Event {stored.Sequence} of the stream '{stored.Stream}' was not written by a persistent actor.");

    /// <summary>A byte array is its own serialized form. It is copied, because the actor may change it later.</summary>
    public SerializedObject Serialize(object value) => Serialize(value, isKept: true);

    public object Deserialize(SerializedObject stored) => system.Serialization.Deserialize(stored.Data.ToByteArray(), stored.Serializer, stored.Manifest);

    public NewEvent Encode(IPersistentRepresentation persistent, long timestampTicks)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(persistent.SequenceNr, 1);
        var tagged = persistent.Payload as Tagged?;
        var message = new JournalEvent
        {
            Payload = Serialize(tagged?.Payload ?? persistent.Payload, isKept: false),
            AdapterManifest = persistent.Manifest ?? "",
            Writer = persistent.WriterGuid ?? "",
            TimestampTicks = timestampTicks,
        };
        byte[] data = new byte[1 + message.CalculateSize()];
        data[0] = Marker;
        message.WriteTo(data.AsSpan(1));
        return new NewEvent(data) { Sequence = persistent.SequenceNr, Tags = tagged?.Tags };
    }

    public IPersistentRepresentation Decode(StreamEvent stored)
    {
        JournalEvent message = Parse(stored);
        return new Persistent(
            Deserialize(message.Payload), stored.Sequence, stored.Stream, message.AdapterManifest, isDeleted: false, ActorRefs.NoSender, message.Writer, message.TimestampTicks);
    }

    private SerializedObject Serialize(object value, bool isKept)
    {
        // A copy hands over what another store has serialized.
        if (value is SerializedObject stored)
        {
            return stored;
        }

        Serializer serializer = system.Serialization.FindSerializerFor(value, string.IsNullOrEmpty(defaultSerializer) ? null : defaultSerializer);
        byte[] data =
            AkkaSerialization.WithTransport((ExtendedActorSystem)system, (serializer, value), static call => call.serializer.ToBinary(call.value));
        return new SerializedObject
        {
            Serializer = serializer.Identifier,
            Manifest = AkkaSerialization.ManifestFor(serializer, value) ?? "",
            Data = isKept && ReferenceEquals(data, value) ? ByteString.CopyFrom(data) : UnsafeByteOperations.UnsafeWrap(data),
        };
    }
}
