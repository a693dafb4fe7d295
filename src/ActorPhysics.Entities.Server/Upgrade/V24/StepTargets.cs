using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The children that a process has started, and the entities that a child has reached. An import needs both for the
/// children that its backup lacks, so the rows outlast a put-back and a deletion. Invariant: a shard before version 24
/// stores none. See docs/design/rewinds.md.
/// </summary>
internal static class StepTargets
{
    public static void AddIfStart(in EntityWrite write, Send send, ByteString id, ulong clock)
    {
        if (send.Message.Name == StepItems.StartMessage && write.Context.MachineVersion >= EntityVersions.Release06)
        {
            var start = new StepTarget { Receiver = EffectIds.OwnerOf(send.Entity.Span), Child = send.Entity, Start = id };
            write.Tables.Put(KeyOf(write.Entity, StepRequestKeys.NameOfStart(clock)), start);
        }
    }

    /// <summary>Call before a commit, which may delete the map that shows a child. Its handlers count like its steps.</summary>
    public static void AddReceivers(in EntityWrite write)
    {
        bool hasStarted = false;
        for (int i = 0; i < write.Commit.Outcomes.Count && write.Context.MachineVersion == EntityVersions.Release06; i++)
        {
            Outcome outcome = write.Commit.Outcomes[i];
            hasStarted |= outcome.KeepsReceipt;
            if (outcome.Sends.Count > 0 && (hasStarted || write.Row.Collections.Any(static each => each.Name == StepItems.Main)))
            {
                AddReceivers(write, outcome);
            }
        }
    }

    private static void AddReceivers(in EntityWrite write, Outcome outcome)
    {
        foreach (Send send in SendLabels.In(outcome))
        {
            if (send is { HasEntity: true, Message.Name: not ['$', ..] } && send.Entity != write.Key)
            {
                byte[] name = StepRequestKeys.NameOfReceiver(EffectIds.OwnerOf(send.Entity.Span));
                write.Tables.Put(KeyOf(write.Entity, name), new StepRequest { Clock = write.Tables.Clock });
            }
        }
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> entity, ReadOnlySpan<byte> name) => EntityKeys.Owned(EntityTable.StepRequests, entity, name);
}
