using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The receipts of release 0.5.0 have no clock. So a repeat must say by its <see cref="FirstRuns"/> that it was first handled after the backup.
/// Invariant: this changes nothing in a shard that never ran that release. See docs/design/rewinds.md.
/// </summary>
internal static class UntimedReceipts
{
    /// <summary>Whether the time is before this shard's upgrade, or so soon after it that another shard may not have had its own.</summary>
    public static bool IsNearUpgrade(EntityTables tables, ulong time) =>
        tables.Catalog.KeysUpgrade is { Time: > 0 and var upgradedAt } && time <= upgradedAt + ReceiptRules.KeyLifetimeMs;

    /// <summary>Call for each request that a handler makes. The sender's line had not made it, although its cause may be older.</summary>
    public static void NoteSend(EntityTables tables, ReadOnlySpan<byte> sender, OwedItem item)
    {
        if (item is not { Queue: OwedQueues.Messages, FirstRun: { } first } || sender.SequenceEqual(item.Call.Key.Span)
            || PutBacksFeature.Find(tables, sender) is not { UndoneSends: [.., var line] })
        {
            return;
        }

        ulong asOf = line.From >> StreamRequests.ClockCounterBits;
        if (first.From <= asOf && asOf < first.To && IsNearUpgrade(tables, asOf))
        {
            item.FirstRun = new TimeRange { From = asOf + 1, To = first.To };
        }
    }

    /// <summary>Whether the state of an entity that was put back lacks the message of such a receipt.</summary>
    public static bool IsLacking(EntityTables tables, PutBackRow row, Origin origin) =>
        origin.FirstRun is { } first && first.From <= tables.Catalog.KeysUpgrade?.Time + ClockSkew.MaxMs
        && UndoneReceipts.Lacks(row.UndoneSends, first.From << StreamRequests.ClockCounterBits);
}
