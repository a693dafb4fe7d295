using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>
/// Log entries as fields of line.proto's <c>LogEntry</c>. Batches of commands, which are nearly all entries, are written and read without protoc's code and
/// copied at most once; a batch stands behind the other fields, so that what precedes it can be encoded by itself.
/// </summary>
internal readonly struct EntryCodec : IProtoEncoder<CommandEntry>
{
    private const int PositionField = 1;
    private const int CommandsField = 3;
    private const int BatchField = 1;

    public static void Encode<TSink>(ref TSink sink, in CommandEntry message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.Message<PositionCodec, LogPosition>(PositionField, message.Position);
        sink.Message<BatchEncoder, CommandEntry>(CommandsField, message);
    }

    /// <summary>Writes all of an entry but its batch, which is to follow immediately.</summary>
    public static void EncodeHead(ref ProtoWriter writer, CommandEntry entry)
    {
        writer.Message<PositionCodec, LogPosition>(PositionField, entry.Position);
        writer.Delimiter(CommandsField, ProtoSize.Of<BatchEncoder, CommandEntry>(entry));
        BatchEncoder.EncodeHead(ref writer, entry);
        writer.Delimiter(BatchField, entry.Commands.Length);
    }

    public static bool AreCommands(IReadOnlyList<LogEntry> entries)
    {
        for (int i = 0; i < entries.Count; i++)
        {
            if (entries[i] is not CommandEntry)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Reads the repeated field of entries in a message; false when one of them is malformed or of a kind that this build does not know.</summary>
    /// <param name="kept">Memory around the message that nobody changes any more: the entries' batches are parts of it. Empty: they are copied.</param>
    public static bool TryReadAll(
        ProtoReader message, int entriesField, [NotNullWhen(true)] out IReadOnlyList<LogEntry>? entries, ReadOnlyMemory<byte> kept = default)
    {
        entries = null;
        var read = new LogEntry[message.Count(entriesField)];
        int next = 0;
        while (message.Next(out int field))
        {
            if (field != entriesField)
            {
                message.Skip();
            }
            else if (Read(message.Bytes(), kept) is { } entry)
            {
                read[next++] = entry;
            }
            else
            {
                return false;
            }
        }

        entries = message.Failed ? null : read;
        return entries is not null;
    }

    private static LogEntry? Read(ReadOnlySpan<byte> bytes, ReadOnlyMemory<byte> kept)
    {
        LogPosition position = default;
        Batch? commands = null;
        var reader = new ProtoReader(bytes);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case PositionField:
                    position = PositionCodec.Read(ref reader);
                    break;
                case CommandsField:
                    commands = ReadCommands(ref reader, kept);
                    break;
                default:
                    // Another kind: it is rare.
                    return GeneratedMessages.TryParse(Protos.LogEntry.Parser, bytes, out Protos.LogEntry? message) ? EntryMapping.FromMessage(message) : null;
            }
        }

        return reader.Failed || commands is not { } batch ? null : new CommandEntry(position, batch.Commands, batch.Count, batch.Time);
    }

    private readonly record struct Batch(ReadOnlyMemory<byte> Commands, int Count, LogTime Time);

    private static Batch ReadCommands(ref ProtoReader reader, ReadOnlyMemory<byte> kept)
    {
        ReadOnlySpan<byte> batch = default;
        int count = 0;
        ulong time = 0;
        ProtoReader fields = reader.Message();
        while (fields.Next(out int field))
        {
            switch (field)
            {
                case BatchField: batch = fields.Bytes(); break;
                case 2: count = fields.Int32(); break;
                case 3: time = fields.UInt64(); break;
                default: fields.Skip(); break;
            }
        }

        reader.Absorb(fields);
        return new Batch(Keep(batch, kept), count, new LogTime(time));
    }

    /// <summary>An entry lives as long as the log does. A frame does not, so this is the one copy; what a journal gave back does.</summary>
    private static ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> batch, ReadOnlyMemory<byte> kept) =>
        kept.Span.Overlaps(batch, out int start) ? kept.Slice(start, batch.Length) : Copy(batch);

    private static byte[] Copy(ReadOnlySpan<byte> batch)
    {
        byte[] copy = LogMemory.Allocate(batch.Length);
        batch.CopyTo(copy);
        return copy;
    }

    private readonly struct BatchEncoder : IProtoEncoder<CommandEntry>
    {
        public static void Encode<TSink>(ref TSink sink, in CommandEntry message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            EncodeHead(ref sink, message);
            sink.PresentBytes(BatchField, message.Commands.Span);
        }

        public static void EncodeHead<TSink>(ref TSink sink, CommandEntry entry)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(2, (uint)entry.CommandCount);
            sink.UInt64(3, entry.Time.UnixMilliseconds);
        }
    }
}
