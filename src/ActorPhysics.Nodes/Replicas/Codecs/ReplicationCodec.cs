using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>
/// The messages that replicas exchange for every batch, as fields of line.proto's <c>LineMessage</c>, without protoc's code: nothing is made but what the
/// protocol keeps. All others, and appends with entries that are no commands, go through <see cref="LineMessageCodec"/>'s mapping.
/// </summary>
internal readonly struct ReplicationCodec : IProtoEncoder<LineMessage>
{
    private const int AppendEntriesField = 16;
    private const int AppendAcceptedField = 17;
    private const int HeartbeatField = 19;
    private const int HeartbeatAnswerField = 20;

    private const int EntriesField = 2;

    /// <summary>Whether <see cref="Encode"/> knows the message.</summary>
    public static bool Encodes(LineMessage message) => message switch
    {
        AppendEntries append => EntryCodec.AreCommands(append.Entries),
        AppendAccepted or Heartbeat or HeartbeatAnswer => true,
        _ => false,
    };

    public static void Encode<TSink>(ref TSink sink, in LineMessage message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        Envelope envelope = message.Envelope;
        sink.UInt64(1, envelope.Group.Value);
        sink.Fixed64(2, envelope.Incarnation.Value);
        sink.UInt64(3, envelope.From.Value);
        sink.UInt64(4, envelope.FromRun.Value);
        sink.UInt64(5, envelope.To.Value);
        sink.UInt64(6, envelope.Epoch.Value);
        if (envelope.Stamp.IsPresent)
        {
            sink.Message<SenderStampCodec, SenderStamp>(SenderStampCodec.Field, envelope.Stamp);
        }

        switch (message)
        {
            case AppendEntries append:
                sink.Message<AppendEncoder, AppendEntries>(AppendEntriesField, append);
                break;
            case AppendAccepted accepted:
                sink.Message<NumberEncoder, ulong>(AppendAcceptedField, accepted.Matched.Value);
                break;
            case Heartbeat heartbeat:
                sink.Message<HeartbeatEncoder, Heartbeat>(HeartbeatField, heartbeat);
                break;
            case HeartbeatAnswer answer:
                sink.Message<HeartbeatAnswerEncoder, HeartbeatAnswer>(HeartbeatAnswerField, answer);
                break;
            default:
                throw new ArgumentException($"no encoding for {message.GetType().Name}", nameof(message));
        }
    }

    /// <summary>Whether <see cref="Read"/> knows the body that lies in this field.</summary>
    public static bool Reads(int bodyField) => bodyField is AppendEntriesField or AppendAcceptedField or HeartbeatField or HeartbeatAnswerField;

    /// <summary>Reads a message's body; null when it is malformed.</summary>
    public static LineMessage? Read(in Envelope envelope, int bodyField, ReadOnlySpan<byte> body) => bodyField switch
    {
        AppendEntriesField => ReadAppend(envelope, new ProtoReader(body)),
        AppendAcceptedField => ReadNumber(body) is { } matched ? new AppendAccepted(envelope, new LogIndex(matched)) : null,
        HeartbeatField => ReadHeartbeat(envelope, new ProtoReader(body)),
        _ => ReadHeartbeatAnswer(envelope, new ProtoReader(body)),
    };

    private static AppendEntries? ReadAppend(in Envelope envelope, ProtoReader reader)
    {
        if (!EntryCodec.TryReadAll(reader, EntriesField, out IReadOnlyList<LogEntry>? entries))
        {
            return null;
        }

        LogPosition previous = default;
        CommitEvidence? commit = null;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: previous = PositionCodec.Read(ref reader); break;
                case 3: commit = CommitEvidenceCodec.Read(ref reader); break;
                default: reader.Skip(); break;
            }
        }

        return reader.Failed ? null : new AppendEntries(envelope, previous, entries, commit);
    }

    private static Heartbeat? ReadHeartbeat(in Envelope envelope, ProtoReader reader)
    {
        ulong round = 0;
        CommitEvidence? commit = null;
        bool withoutLease = false;
        ulong leaseTicks = 0;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: round = reader.UInt64(); break;
                case 2: commit = CommitEvidenceCodec.Read(ref reader); break;
                case 3: withoutLease = reader.Bool(); break;
                case 4:
                    leaseTicks = reader.UInt64();
                    break;
                default: reader.Skip(); break;
            }
        }

        return reader.Failed ? null : new Heartbeat(envelope, new ReadRound(round), commit, withoutLease) { Lease = new TimeSpan(long.CreateSaturating(leaseTicks)) };
    }

    private static HeartbeatAnswer? ReadHeartbeatAnswer(in Envelope envelope, ProtoReader reader)
    {
        ulong round = 0, wanted = 0, applied = 0;
        bool isHalted = false;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: round = reader.UInt64(); break;
                case 2: isHalted = reader.Bool(); break;
                case 3: wanted = reader.UInt64(); break;
                case 4: applied = reader.UInt64(); break;
                default: reader.Skip(); break;
            }
        }

        return reader.Failed ? null : new HeartbeatAnswer(envelope, new ReadRound(round)) { IsHalted = isHalted, WantedState = new LogIndex(wanted), Applied = new LogIndex(applied) };
    }

    private static ulong? ReadNumber(ReadOnlySpan<byte> body)
    {
        ulong number = 0;
        var reader = new ProtoReader(body);
        while (reader.Next(out int field))
        {
            if (field == 1)
            {
                number = reader.UInt64();
            }
            else
            {
                reader.Skip();
            }
        }

        return reader.Failed ? null : number;
    }

    private readonly struct AppendEncoder : IProtoEncoder<AppendEntries>
    {
        public static void Encode<TSink>(ref TSink sink, in AppendEntries message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.Message<PositionCodec, LogPosition>(1, message.Previous);
            for (int i = 0; i < message.Entries.Count; i++)
            {
                sink.Message<EntryCodec, CommandEntry>(EntriesField, (CommandEntry)message.Entries[i]);
            }

            if (message.Commit is { } commit)
            {
                sink.Message<CommitEvidenceCodec, CommitEvidence>(3, commit);
            }
        }
    }

    private readonly struct HeartbeatEncoder : IProtoEncoder<Heartbeat>
    {
        public static void Encode<TSink>(ref TSink sink, in Heartbeat message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Round.Value);
            if (message.Commit is { } commit)
            {
                sink.Message<CommitEvidenceCodec, CommitEvidence>(2, commit);
            }

            sink.UInt64(3, message.WithoutLease ? 1u : 0u);
            sink.UInt64(4, (ulong)message.Lease.Ticks);
        }
    }

    private readonly struct HeartbeatAnswerEncoder : IProtoEncoder<HeartbeatAnswer>
    {
        public static void Encode<TSink>(ref TSink sink, in HeartbeatAnswer message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Round.Value);
            sink.UInt64(2, message.IsHalted ? 1u : 0u);
            sink.UInt64(3, message.WantedState.Value);
            sink.UInt64(4, message.Applied.Value);
        }
    }

    /// <summary>A message whose only field is a number.</summary>
    private readonly struct NumberEncoder : IProtoEncoder<ulong>
    {
        public static void Encode<TSink>(ref TSink sink, in ulong message)
            where TSink : struct, IProtoSink, allows ref struct => sink.UInt64(1, message);
    }
}
