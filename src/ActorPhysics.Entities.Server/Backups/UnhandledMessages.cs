using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>
/// Marks the messages and questions under way in a backup that their receivers had yet to handle. <see cref="UntimedReceipts"/> cannot tell
/// that later.
/// </summary>
internal static class UnhandledMessages
{
    public static bool AreAnyUnderWay(BackupEntity sender) => ReadUnderWay(sender).Any();

    /// <summary>Reads all shards, since a receiver may be in any.</summary>
    public static void Mark(BackupSections backup, IEnumerable<BackupEntity> senders)
    {
        ulong asOf = backup.Manifest.TakenAt.UnixMilliseconds;
        AwaitedWork[] underWay = [.. senders.SelectMany(ReadUnderWay)];
        foreach (AwaitedWork work in underWay)
        {
            work.FirstRun = new TimeRange { From = asOf + 1, To = asOf + 1 };
        }

        new BackupShards(static _ => { }, (shard, _) => UnmarkHandled(shard), (keys, _) => UnmarkHandled(keys)).Read(backup);

        void UnmarkHandled(EntityMachine shard)
        {
            // The receipt of a dead letter only rules out its copies. A requeue has another.
            foreach (AwaitedWork work in underWay.Where(work => !work.HasDeadReason && HasReceipt(shard.Tables, work)))
            {
                // The time of the backup is by a client's clock, which may lag.
                work.FirstRun = work.Since > asOf ? new TimeRange { From = asOf, To = asOf } : null;
            }
        }
    }

    /// <summary>A repeat is left out, since it may have had its first time long before.</summary>
    private static IEnumerable<AwaitedWork> ReadUnderWay(BackupEntity sender) => sender.Contents.Awaited.Concat(sender.Contents.Sent)
        .SelectMany(static work => work.Parts.Append(work))
        .Where(work => work is { FirstRun: null, Send.HasEntity: true } && work.Send.Entity != sender.Row.Key);

    private static bool HasReceipt(EntityTables tables, AwaitedWork work)
    {
        ByteString name = EffectIds.ReceiptOf(new OwedItem { Id = work.Id, ClosedReceipts = work.ClosedReceipts });
        return ReceiptTable.Find(tables, work.Send.Entity.Span, name.Span) is not null;
    }
}
