using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The messages and timed-out questions that an entity in a backup has sent to others, and whose states may lack them.
/// A put-back sends them again under their ids, so only a receiver with <see cref="UndoneReceipts"/> handles them. See
/// docs/design/rewinds.md.
/// </summary>
internal static class ExportedMessages
{
    public static void PutBack(in EntityWrite write, IList<AwaitedWork> sent, bool mustHold)
    {
        // An import that runs again finds those of its first run.
        IEnumerable<OwedItem> pending = mustHold && sent.Count > 0 && write.Context.MachineVersion >= EntityVersions.Release06
            ? OwedListing.ReadPendingOf(write.Tables, write.Key).Take(UndoneMessages.MaxExamined)
            : [];
        HashSet<ByteString> held = [.. pending.Where(static item => !item.HeldAs.IsEmpty).Select(static item => item.Id)];

        // An entity that a restore has erased has kept the very messages of that backup.
        bool isRevived = sent.Count > 0 && write.Commit.ExpectedVersion == 0 && Tombstones.Find(write.Tables, write.Entity) is { IsRepeated: true };
        foreach (AwaitedWork work in isRevived ? [] : sent)
        {
            // A copy under another id has sent nothing.
            OwedItem item = ExportedRequests.ItemOf(write, work);
            if (item.Id == work.Id && work.HasDeadReason)
            {
                ExportedLetters.PutBack(write, item, work.DeadReason);
            }
            else if (item.Id == work.Id && !held.Contains(item.Id))
            {
                item.IsAnswered = work.Send.WantsAnswer;
                HeldCalls.RaiseDoubt(item, mustHold ? KeyDoubt.Order : KeyDoubt.None);
                write.Tables.Lanes.Add(write.Context, write.Entity, item);
            }
        }
    }
}
