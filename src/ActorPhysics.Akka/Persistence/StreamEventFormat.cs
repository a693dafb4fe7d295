using ActorPhysics.Akka.Messages;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Akka.Persistence;

/// <summary>The journal's events as messages of akka.proto.</summary>
internal static class StreamEventFormat
{
    public static byte[] Encode(ReplicaEvent recorded) => recorded switch
    {
        IncarnationBegan began => new Protos.IncarnationBegan { Incarnation = began.Incarnation, Owner = began.Owner }.ToByteArray(),
        RecordsAppended appended => Encode(appended, prefix: [], omitsLastRest: false),
        RecordsDiscarded discarded => new Protos.RecordsDiscarded
        {
            Incarnation = discarded.Incarnation,
            Through = discarded.Through.Value,
            GuardedAt = discarded.GuardedAt.Value,
            Guarded = PhysicsSerializer.Wrap(discarded.Guarded),
            VoidThrough = (ulong)discarded.VoidThrough,
        }.ToByteArray(),
        _ => throw new ArgumentException($"{recorded.GetType().Name} has no format", nameof(recorded)),
    };

    /// <summary>The prefix and the event as one record. The commands of its last entry stay where they are.</summary>
    public static JournalRecord ToRecord(ReadOnlySpan<byte> prefix, RecordsAppended appended)
    {
        ReadOnlyMemory<byte> rest = appended.Records is [.., { Guarded: false } last] ? last.Rest : default;
        return new JournalRecord(Encode(appended, prefix, omitsLastRest: !rest.IsEmpty), rest, Guarded: false);
    }

    public static ReplicaEvent Decode(byte[] bytes, string manifest) => manifest switch
    {
        "begin.1" => PhysicsSerializer.Read(Protos.IncarnationBegan.Parser, bytes, static began => new IncarnationBegan(began.Incarnation, began.Owner)),
        "append.1" => PhysicsSerializer.Read(Protos.RecordsAppended.Parser, bytes, static appended => new RecordsAppended(
            appended.Incarnation,
            new JournalSequence(appended.First),
            [.. appended.Records.Select(record => new JournalRecord(record.Payload.Memory, record.Guarded))])),
        _ => PhysicsSerializer.Read(Protos.RecordsDiscarded.Parser, bytes, static discarded => new RecordsDiscarded(
            discarded.Incarnation, new JournalSequence(discarded.Through), new JournalSequence(discarded.GuardedAt), discarded.Guarded.Memory, (long)discarded.VoidThrough)),
    };

    /// <summary>Generated code needs each payload in one piece, which would copy every command once more.</summary>
    private static byte[] Encode(RecordsAppended appended, ReadOnlySpan<byte> prefix, bool omitsLastRest)
    {
        IReadOnlyList<JournalRecord> records = appended.Records;
        var start = new Protos.RecordsAppended { Incarnation = appended.Incarnation, First = appended.First.Value };
        int position = prefix.Length + start.CalculateSize();
        int length = position + records.Sum(static record => ProtoSize.Delimited(Protos.RecordsAppended.RecordsFieldNumber, SizeOf(record)));
        byte[] bytes = GC.AllocateUninitializedArray<byte>(length - (omitsLastRest ? records[^1].Rest.Length : 0));
        prefix.CopyTo(bytes);
        start.WriteTo(bytes.AsSpan(prefix.Length..position));

        var writer = new ProtoWriter(bytes.AsSpan(position));
        for (int i = 0; i < records.Count; i++)
        {
            JournalRecord record = records[i];
            writer.Delimiter(Protos.RecordsAppended.RecordsFieldNumber, SizeOf(record));
            if (record.PayloadBytes > 0)
            {
                writer.Delimiter(Protos.Record.PayloadFieldNumber, record.PayloadBytes);
                writer.Content(record.Head.Span);
                writer.Content(omitsLastRest && i == records.Count - 1 ? [] : record.Rest.Span);
            }

            writer.UInt64(Protos.Record.GuardedFieldNumber, record.Guarded ? 1u : 0u);
        }

        return bytes;
    }

    private static int SizeOf(JournalRecord record) =>
        (record.PayloadBytes > 0 ? ProtoSize.Delimited(Protos.Record.PayloadFieldNumber, record.PayloadBytes) : 0) + (record.Guarded ? ProtoSize.Tag(Protos.Record.GuardedFieldNumber) + 1 : 0);
}
