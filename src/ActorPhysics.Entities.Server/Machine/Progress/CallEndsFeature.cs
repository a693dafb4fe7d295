using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Progress;

/// <summary>
/// Lists the latest ends of the calls that may have reported progress, so that every leader knows which a reader lacks. See docs/design/progress.md.
/// </summary>
internal sealed class CallEndsFeature : Feature
{
    // These decide replicated state, so they cannot change.
    private const int MinKept = 16;
    private const int MaxKept = 512;
    private const ulong KeptMs = 60_000;

    public override Table[] Tables =>
        [Table.BesideState(EntityTable.CallEnds, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.Nothing)];

    public static CallEnds Read(EntityTables tables, ReadOnlySpan<byte> entity) => tables.Find(KeyOf(entity), CallEnds.Parser) ?? new CallEnds();

    /// <summary>The stamp of a time so long before another.</summary>
    public static ulong StampBefore(ulong timeMs, ulong spanMs) => (timeMs - Math.Min(timeMs, spanMs)) << StreamRequests.ClockCounterBits;

    /// <summary>The call remembers its last run, because a cancellation or a deadline may end it without another.</summary>
    public static void NoteRun(in ApplyContext context, OwedItem call, Settlement end)
    {
        call.ClearProgressRun();
        if (end.HasProgressRun && context.MachineVersion >= EntityVersions.Release06)
        {
            call.ProgressRun = end.ProgressRun;
        }
    }

    /// <summary>Call when an item has left its lane.</summary>
    public static void Note(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem call)
    {
        if (call is not { HasProgressRun: true, AfterErasure: 0 })
        {
            return;
        }

        CallEnds ends = Read(tables, entity);
        ends.Rows.Add(new CallEnd { Stamp = tables.Tick(context.Time), Number = call.Number, Run = call.ProgressRun });
        ulong keptFrom = StampBefore(context.Time.UnixMilliseconds, KeptMs);
        while (ends.Rows.Count > (ends.Rows[0].Stamp < keptFrom ? MinKept : MaxKept))
        {
            ends.Forgotten = ends.Rows[0].Stamp;
            ends.Rows.RemoveAt(0);
        }

        tables.Put(KeyOf(entity), ends);
    }

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        byte[] key = KeyOf(write.Entity);
        if (write.Tables.Store.TryGet(key, out _))
        {
            write.Tables.Store.Delete(key);
        }
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.CallEnds, .. entity];
}
