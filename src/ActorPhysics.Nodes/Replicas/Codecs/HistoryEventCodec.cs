using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Journal;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>
/// The events of a replica's journal as journal.proto. A record that this version cannot read is never skipped: the history would have a hole.
/// </summary>
internal static class HistoryEventCodec
{
    private const int EntriesAppendedField = 2;
    private const int TrunkExtendedField = 4;
    private const int EntriesField = 1;

    public static ReadOnlyMemory<byte> Encode(HistoryEvent record)
    {
        ReadOnlyMemory<byte> head = Encode(record, out ReadOnlyMemory<byte> rest);
        return rest.IsEmpty ? head : (byte[])[.. head.Span, .. rest.Span];
    }

    /// <summary>Encodes a record in two parts, so that a batch of commands need not be copied.</summary>
    /// <param name="rest">What follows the first part: the memory of the entry itself, or nothing.</param>
    public static ReadOnlyMemory<byte> Encode(HistoryEvent record, out ReadOnlyMemory<byte> rest)
    {
        ArgumentNullException.ThrowIfNull(record);
        rest = default;
        switch (record)
        {
            case EntriesAppended { Entries: [CommandEntry entry] }:
                rest = entry.Commands;
                return EncodeHead(entry);
            case EntriesAppended appended when EntryCodec.AreCommands(appended.Entries):
                return ProtoEncoding.ToArray<EventEncoder, HistoryEvent>(record);
            case TrunkExtended:
                return ProtoEncoding.ToArray<EventEncoder, HistoryEvent>(record);
            default:
                return ToMessage(record).ToByteArray();
        }
    }

    private static byte[] EncodeHead(CommandEntry entry)
    {
        int entryBytes = ProtoSize.Of<EntryCodec, CommandEntry>(entry);
        int eventBytes = ProtoSize.Delimited(EntriesField, entryBytes);
        byte[] head = new byte[ProtoSize.Delimited(EntriesAppendedField, eventBytes) - entry.Commands.Length];
        var writer = new ProtoWriter(head);
        writer.Delimiter(EntriesAppendedField, eventBytes);
        writer.Delimiter(EntriesField, entryBytes);
        EntryCodec.EncodeHead(ref writer, entry);
        return head;
    }

    /// <param name="bytes">Never changed any more: commands of entries are parts of them, not copies.</param>
    public static bool TryDecode(ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out HistoryEvent? record, [NotNullWhen(false)] out string? refusal)
    {
        if (TryReadFrequent(bytes, out record))
        {
            refusal = null;
            return true;
        }

        if (!GeneratedMessages.TryParse(Protos.HistoryEvent.Parser, bytes.Span, out Protos.HistoryEvent? message))
        {
            refusal = "the record is no history event";
            return false;
        }

        record = FromMessage(message);
        refusal = record is null ? $"a history event of kind {message.EventCase} is malformed or of a later version" : null;
        return refusal is null;
    }

    /// <summary>Reads the two events that nearly all records are. Whatever else the bytes are, protoc's code looks at them.</summary>
    private static bool TryReadFrequent(ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out HistoryEvent? record)
    {
        record = null;
        var reader = new ProtoReader(bytes.Span);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case EntriesAppendedField:
                    record = EntryCodec.TryReadAll(reader.Message(), EntriesField, out IReadOnlyList<LogEntry>? entries, bytes) ? new EntriesAppended(entries) : null;
                    break;
                case TrunkExtendedField:
                    record = ReadTrunkExtended(reader.Message());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return !reader.Failed && record is not null;
    }

    private static TrunkExtended? ReadTrunkExtended(ProtoReader reader)
    {
        CommitEvidence? commit = null;
        ulong through = 0;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: commit = CommitEvidenceCodec.Read(ref reader); break;
                case 2: through = reader.UInt64(); break;
                default: reader.Skip(); break;
            }
        }

        return reader.Failed || commit is null ? null : new TrunkExtended(commit, new LogIndex(through));
    }

    private static Protos.HistoryEvent ToMessage(HistoryEvent record)
    {
        switch (record)
        {
            case EntriesAppended appended:
                var entries = new Protos.EntriesAppended();
                EntryMapping.AddTo(entries.Entries, appended.Entries);
                return new Protos.HistoryEvent { EntriesAppended = entries };
            case EpochPromised promised:
                return new Protos.HistoryEvent { EpochPromised = ToMessage(promised) };
            case BranchPruned pruned:
                return new Protos.HistoryEvent { BranchPruned = new Protos.BranchPruned { NewEnd = pruned.NewEnd.Value, Winner = pruned.Winner.Value } };
            case SnapshotSaved saved:
                return new Protos.HistoryEvent
                {
                    SnapshotSaved = new Protos.SnapshotSaved { Snapshot = EntryMapping.ToMessage(saved.Snapshot), Placement = (Protos.SnapshotSaved.Types.Placement)saved.Placement },
                };
            case Trimmed trimmed:
                return new Protos.HistoryEvent
                {
                    Trimmed = new Protos.Trimmed
                    {
                        Through = EvidenceMapping.ToMessage(trimmed.Through),
                        Evidence = EvidenceMapping.ToMessage(trimmed.Evidence),
                        Promise = ToMessage(trimmed.Promise),
                        Snapshot = EntryMapping.ToMessage(trimmed.Snapshot),
                    },
                };
            case RepairBegun begun:
                return new Protos.HistoryEvent
                {
                    RepairBegun = new Protos.RepairBegun
                    {
                        Reason = begun.Damage.Reason,
                        PromiseLost = begun.Damage.PromiseLost,
                        LogGivenUp = begun.LogGivenUp,
                    },
                };
            case RepairCompleted completed:
                return new Protos.HistoryEvent
                {
                    RepairCompleted = new Protos.RepairCompleted
                    {
                        End = EvidenceMapping.ToMessage(completed.End),
                        ConfirmedEpoch = completed.ConfirmedEpoch.Value,
                    },
                };
            case GroupRecovered recovered:
                return new Protos.HistoryEvent { GroupRecovered = RecoveryCodec.ToMessage(recovered.Recovery) };
            default:
                throw new ArgumentException($"no encoding for {record.GetType().Name}", nameof(record));
        }
    }

    private static HistoryEvent? FromMessage(Protos.HistoryEvent message)
    {
        switch (message.EventCase)
        {
            case Protos.HistoryEvent.EventOneofCase.EpochPromised:
                return FromMessage(message.EpochPromised);
            case Protos.HistoryEvent.EventOneofCase.BranchPruned:
                return new BranchPruned(new LogIndex(message.BranchPruned.NewEnd), new LeaderEpoch(message.BranchPruned.Winner));
            case Protos.HistoryEvent.EventOneofCase.SnapshotSaved:
                return EntryMapping.FromMessage(message.SnapshotSaved.Snapshot) is { } saved && Enum.IsDefined((SnapshotPlacement)message.SnapshotSaved.Placement)
                    ? new SnapshotSaved(saved, (SnapshotPlacement)message.SnapshotSaved.Placement)
                    : null;
            case Protos.HistoryEvent.EventOneofCase.Trimmed:
                return FromMessage(message.Trimmed);
            case Protos.HistoryEvent.EventOneofCase.RepairBegun:
                return new RepairBegun(
                    new JournalDamage(message.RepairBegun.Reason, message.RepairBegun.PromiseLost), message.RepairBegun.LogGivenUp);
            case Protos.HistoryEvent.EventOneofCase.RepairCompleted:
                return new RepairCompleted(EvidenceMapping.FromMessage(message.RepairCompleted.End), new LeaderEpoch(message.RepairCompleted.ConfirmedEpoch));
            case Protos.HistoryEvent.EventOneofCase.GroupRecovered:
                return RecoveryCodec.TryFromMessage(message.GroupRecovered, out GroupRecovery? recovery) ? new GroupRecovered(recovery) : null;
            default:
                return null;
        }
    }

    private static Trimmed? FromMessage(Protos.Trimmed message) =>
        EvidenceMapping.FromMessage(message.Evidence) is { } evidence
        && FromMessage(message.Promise) is { } promise
        && EntryMapping.FromMessage(message.Snapshot) is { } snapshot
            ? new Trimmed(EvidenceMapping.FromMessage(message.Through), evidence, promise, snapshot)
            : null;

    private static Protos.EpochPromised ToMessage(EpochPromised promised) =>
        new()
        {
            Epoch = promised.Epoch.Value,
            VotedFor = promised.VotedFor.Value,
            Run = promised.Run.Value,
            Metadata = MetadataMapping.ToMessage(promised.Metadata),
            NeverAppliedFrom = promised.NeverAppliedFrom.Value,
        };

    private static EpochPromised? FromMessage(Protos.EpochPromised? message) =>
        message is not null && MetadataMapping.TryFromMessage(message.Metadata, out ReplicaMetadata? metadata)
            ? new(new LeaderEpoch(message.Epoch), new ReplicaId(message.VotedFor), new ReplicaRun(message.Run))
            {
                Metadata = metadata,
                NeverAppliedFrom = new LogIndex(message.NeverAppliedFrom),
            }
            : null;

    private readonly struct EventEncoder : IProtoEncoder<HistoryEvent>
    {
        public static void Encode<TSink>(ref TSink sink, in HistoryEvent message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            if (message is EntriesAppended appended)
            {
                sink.Message<EntriesEncoder, EntriesAppended>(EntriesAppendedField, appended);
            }
            else
            {
                sink.Message<TrunkEncoder, TrunkExtended>(TrunkExtendedField, (TrunkExtended)message);
            }
        }
    }

    private readonly struct EntriesEncoder : IProtoEncoder<EntriesAppended>
    {
        public static void Encode<TSink>(ref TSink sink, in EntriesAppended message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            for (int i = 0; i < message.Entries.Count; i++)
            {
                sink.Message<EntryCodec, CommandEntry>(EntriesField, (CommandEntry)message.Entries[i]);
            }
        }
    }

    private readonly struct TrunkEncoder : IProtoEncoder<TrunkExtended>
    {
        public static void Encode<TSink>(ref TSink sink, in TrunkExtended message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.Message<CommitEvidenceCodec, CommitEvidence>(1, message.Commit);
            sink.UInt64(2, message.Through.Value);
        }
    }
}
