using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Feed;

/// <summary>
/// Gives the feed patched states, and large first ones. Such an entry holds only a mark. Its state is the entity's own until the next change,
/// which leaves the way back to it. The way goes backwards because the feed loses its oldest entries first. See docs/design/call-path.md.
/// </summary>
internal static class PastStates
{
    // A reader goes back through at most so many patches. It decides replicated state, so it cannot change.
    private const uint WholeEvery = 64;

    /// <summary>No state begins with it.</summary>
    public static ReadOnlySpan<byte> Mark => [0];

    /// <summary>Call before the row gets its new state.</summary>
    /// <param name="patch">Leads to that state; null if it came whole.</param>
    /// <param name="isMarked">Whether the feed gets only the mark for that state.</param>
    public static void BeforeChange(EntityTables tables, ReadOnlySpan<byte> entity, EntityRow row, ByteString? patch, bool isMarked)
    {
        bool isInFeed = row.PatchedChanges > 0 && IsInFeed(tables, entity, row.ChangedAt);
        bool undoes = isInFeed && patch is not null && row.PatchedChanges < WholeEvery;
        if (isInFeed)
        {
            PastState past = undoes
                ? new PastState { Undo = UnsafeByteOperations.UnsafeWrap(StatePatch.Invert(row.State.Span, patch!.Span)) }
                : new PastState { Whole = row.State };
            byte[] key = KeyOf(entity, row.ChangedAt);
            byte[] value = EntityRequests.Encode(past);
            tables.Store.Add(key, value);
            tables.FeedBytes += ChangeFeed.CostOf(key, value);
        }

        row.PatchedChanges = !isMarked ? 0 : undoes ? row.PatchedChanges + 1 : 1;
    }

    /// <summary>The state of an entry with the mark.</summary>
    public static ByteString Read(EntityTables tables, ReadOnlySpan<byte> entity, ulong clock)
    {
        Stack<ByteString> undos = [];
        ByteString? whole = null;
        for (StoreCursor row = tables.Store.Scan(KeyOf(entity, clock), KeyOf(entity, ulong.MaxValue)); whole is null && row.MoveNext();)
        {
            PastState past = PastState.Parser.ParseFrom(row.Value);
            if (past.HasWhole)
            {
                whole = past.Whole;
            }
            else
            {
                undos.Push(past.Undo);
            }
        }

        ByteString state = whole ?? tables.RowOf(entity).State;
        foreach (ByteString undo in undos)
        {
            state = UnsafeByteOperations.UnsafeWrap(StatePatch.Apply(state.Span, undo.Span));
        }

        return state;
    }

    public static byte[] KeyOf(ReadOnlySpan<byte> entity, ulong clock) =>
        EntityKeys.Owned(EntityTable.PastStates, entity, SortableNumber.Bytes((long)clock));

    /// <summary>Entries leave in the order of their clocks. After a merge, older ones may be left, and another entry may share the clock.</summary>
    private static bool IsInFeed(EntityTables tables, ReadOnlySpan<byte> entity, ulong clock)
    {
        if (clock > (tables.FindType(entity)?.TrimmedThrough ?? 0))
        {
            return true;
        }

        if (clock < tables.Feed.Earliest)
        {
            return false;
        }

        for (StoreCursor row = tables.Feed.From(clock); row.MoveNext() && EntityKeys.TimeOf(row.Key) == clock;)
        {
            if (EntityKeys.EntityOf(row.Key).SequenceEqual(entity))
            {
                return true;
            }
        }

        return false;
    }
}
