using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Limits;

/// <summary>
/// A gate hands out the places of one destination and key. See docs/design/call-limits.md.
/// Invariants: only a release frees a place, and a gate without tickets has no row.
/// </summary>
internal sealed class GatesFeature : Feature
{
    // It decides replicated state, so it cannot change. Each grant leads to a release, which grants more.
    private const int MaxGrantsPerStep = 256;

    private const byte Holding = (byte)'h';
    private const byte Waiting = (byte)'w';

    public override Table[] Tables =>
        [Table.BesideState(EntityTable.Gates, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData)];

    /// <summary>The lanes that have left may have been the only ones of their key with tickets.</summary>
    public override void ClearCounts(EntityTables tables) => tables.Lanes.NoteHandoff();

    public static void Apply(EntityTables tables, in ApplyContext context, GateMessage message)
    {
        Ticket ticket = message.Ticket;
        byte[] key = GateRowKey(ticket);
        GateRow gate = tables.Find(key, GateRow.Parser) ?? new GateRow { WaitersFrom = ticket.Time };
        switch (message.Kind, StatusOf(tables, ticket))
        {
            case (GateMessageKind.Ask, { IsKnown: false }):
                tables.Put(KeyOf(ticket, Waiting), ticket);
                gate.Waiters++;
                gate.WaitersFrom = Math.Min(gate.WaitersFrom, ticket.Time);
                break;
            case (GateMessageKind.Release, { HasPlace: true }):
                tables.Store.Delete(KeyOf(ticket, Holding));
                gate.Holders--;
                break;
            case (GateMessageKind.Release, { IsKnown: true }):
                tables.Store.Delete(KeyOf(ticket, Waiting));
                gate.Waiters--;
                break;
            default:
                return;
        }

        GrantFreePlaces(tables, context, key, gate);
        if (gate is { Holders: 0, Waiters: 0 })
        {
            tables.Store.Delete(key);
        }
        else
        {
            tables.Put(key, gate);
        }
    }

    public static TicketStatus StatusOf(EntityTables tables, Ticket ticket)
    {
        bool hasPlace = tables.Store.TryGet(KeyOf(ticket, Holding), out _);
        return new TicketStatus { HasPlace = hasPlace, IsKnown = hasPlace || tables.Store.TryGet(KeyOf(ticket, Waiting), out _) };
    }

    /// <summary>Whether a row of the table is a ticket that has a place.</summary>
    public static bool IsHolder(ReadOnlySpan<byte> key) => key[(EntityKeys.EntityOf(key).Length + 2)..] is [Holding, ..];

    private static void GrantFreePlaces(EntityTables tables, in ApplyContext context, byte[] key, GateRow gate)
    {
        for (int left = MaxGrantsPerStep; left > 0 && FirstWaiter(tables, key, gate) is { } next; left--)
        {
            gate.WaitersFrom = next.Time;
            if (gate.Holders >= next.Limit)
            {
                return;
            }

            tables.Store.Delete(KeyOf(next, Waiting));
            tables.Put(KeyOf(next, Holding), next);
            gate.Waiters--;
            gate.Holders++;
            GateMessages.Send(tables, context, GateMessageKind.Grant, next);
        }
    }

    private static Ticket? FirstWaiter(EntityTables tables, byte[] key, GateRow gate)
    {
        StoreCursor row = tables.Store.Scan([.. key, Waiting, .. SortableNumber.Bytes((long)gate.WaitersFrom)], KeyBounds.After(key));
        return gate.Waiters > 0 && row.MoveNext() ? Ticket.Parser.ParseFrom(row.Value) : null;
    }

    private static byte[] GateRowKey(Ticket ticket) => EntityKeys.Owned(EntityTable.Gates, GateMessages.GateKeyOf(ticket).Span, []);

    private static byte[] KeyOf(Ticket ticket, byte state) =>
        [.. GateRowKey(ticket), state, .. SortableNumber.Bytes((long)ticket.Time), .. SortableNumber.Bytes((long)ticket.Number), .. ticket.Lane.Span];
}
