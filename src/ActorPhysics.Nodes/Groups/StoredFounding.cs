using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Groups;

/// <summary>What a replica's journal says about the founding of its group.</summary>
/// <param name="Founding">Null if the journal is unused or damaged, or if release 0.1.0 wrote it.</param>
/// <param name="IsUsed">Whether a replica has run on the journal.</param>
internal readonly record struct StoredFounding(GroupConfiguration? Founding, bool IsUsed, bool IsDamaged)
{
    /// <summary>Blocks.</summary>
    public static StoredFounding Read(IJournal journal, JournalStreamId stream)
    {
        StoredFounding found = default;
        JournalEnd end = journal.ReplayEach(stream, record =>
        {
            bool isRead = HistoryEventCodec.TryDecode(record.Payload, out HistoryEvent? decoded, out _);
            found = new StoredFounding(
                (decoded as EpochPromised ?? (decoded as Trimmed)?.Promise)?.Metadata?.Founding ?? found.Founding,
                found.IsUsed || decoded is not EpochPromised promise || promise.Run != default,
                found.IsDamaged || !isRead || decoded is RepairBegun);
        });
        return found with { IsDamaged = found.IsDamaged || end.Verdict is JournalVerdict.Corrupt };
    }
}
