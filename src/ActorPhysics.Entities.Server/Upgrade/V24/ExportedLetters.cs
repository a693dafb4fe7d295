using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The messages among the dead letters of a shard in a backup. One to another entity is a dead letter again after a
/// put-back, since its receiver's state lacks it even if an operator has requeued it since.
/// </summary>
internal static class ExportedLetters
{
    /// <param name="item">Of a line's sent messages.</param>
    public static void PutBack(in EntityWrite write, OwedItem item, string reason)
    {
        // It may have been requeued and given up again. Its new number shows that the state knows of it.
        DeadRow? present = write.Tables.Find(OwedKeys.Dead(item.Id.Span, write.Entity), DeadRow.Parser);
        OwedItem letter = present?.Item ?? item;
        if (present is null || UnsentMessages.IsUndoneLetter(write.Tables, write.Entity, present))
        {
            letter.Number = write.Tables.Tick(write.Context.Time);
            letter.FirstRun ??= item.FirstRun;

            // A line does not say whether later messages had overtaken it.
            letter.Order = 0;
            var end = new Settlement { Reason = present?.Reason ?? reason, IsInDoubt = present?.IsInDoubt == true };
            DeadLetters.Add(write.Tables, write.Entity, letter, end, write.Context.Time);
        }
    }
}
