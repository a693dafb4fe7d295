using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Collections;

/// <summary>The entities' maps and lists.</summary>
internal sealed class CollectionsFeature : Feature
{
    public override Table[] Tables =>
    [
        // The list of a process's children outlasts its deletion.
        Table.WithState(EntityTable.Items) with { AfterDeletion = Remains.RowsWithoutData },
        Table.BesideState(EntityTable.DroppedCollections, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing).ByTime(),
    ];

    public override void OnDelete(in EntityWrite write) => ItemRows.DropAll(write.Tables, write.Entity, write.Row);

    public override bool IsRemoving(EntityTables tables, ulong clock) => tables.DroppedCollections.Earliest <= clock;

    public override void OnPutBack(in EntityWrite write, PutBack back)
    {
        if (back.ReplacesCollections)
        {
            OnDelete(write);
        }

        foreach (CollectionEdits edits in back.Collections)
        {
            ItemRows.Apply(write.Tables, write.Context, write.Entity, write.Row, edits);
        }
    }

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        if (outcome.Erases)
        {
            ItemRows.SweepStep(write.Tables);
        }

        for (int i = 0; i < outcome.Collections.Count; i++)
        {
            ItemRows.Apply(write.Tables, write.Context, write.Entity, write.Row, outcome.Collections[i]);
            write.Row.Version = write.Row.Version == 0 ? 0 : write.Commit.Version;
        }
    }

    /// <summary>Only a faulty client gives items to an entity that it does not store.</summary>
    public override void AfterCommit(in EntityWrite write, ByteString before)
    {
        if (write.Row.State.IsEmpty)
        {
            OnDelete(write);
        }
    }

    public override ulong NextDue(EntityTables tables) => tables.DroppedCollections.IsEmpty ? Never : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context) => ItemRows.SweepStep(tables);
}
