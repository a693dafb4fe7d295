using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling.Limits;

/// <summary>A ticket that this shard relies on, and that the shard at its other end should know.</summary>
/// <param name="IsAtGate">Whether this shard has the gate, where the ticket holds a place. Otherwise it has the lane, which is parked.</param>
internal sealed record TicketCheck(Ticket Ticket, bool IsAtGate)
{
    public EntityRequest Query => new() { Key = IsAtGate ? GateMessages.CallerOf(Ticket) : GateMessages.GateKeyOf(Ticket), TicketStatus = Ticket };

    /// <summary>Repeats the message that seems lost; null if both ends agree. That is safe also if the message is only late.</summary>
    public EntityRequest? RepairFor(TicketStatus other)
    {
        GateMessageKind? lost = (IsAtGate, other) switch
        {
            (true, { IsKnown: false }) => GateMessageKind.Release,
            (false, { IsKnown: false }) => GateMessageKind.Ask,
            (_, _) when IsAtGate != other.HasPlace => GateMessageKind.Grant,
            _ => null,
        };
        return lost is { } kind ? GateMessages.CommandOf(new GateMessage { Kind = kind, Ticket = Ticket }) : null;
    }
}

/// <summary>
/// Chooses a page of a shard's tickets for a check now and then, because a forced recovery can make one end forget a ticket. A shard without
/// tickets sets no timer.
/// </summary>
internal sealed class TicketAudit
{
    private const int GateRowsPerRound = 256;
    private const int GatesPerRound = 32;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    // Where the next pages begin; null for the start.
    private readonly Dictionary<string, byte[]?> _parkedFrom = new(StringComparer.Ordinal);
    private byte[]? _holdersFrom;

    private (EntityTables? Tables, long GateMessages) _seen;

    public MonotonicTime Due { get; private set; } = MonotonicTime.Never;

    public IReadOnlyList<TicketCheck> Plan(EntityTables tables, MonotonicTime now)
    {
        if (Due.IsNever && _seen != (tables, tables.GateMessagesSent))
        {
            bool mayHaveTickets = _seen.Tables == tables || HasTickets(tables);
            _seen = (tables, tables.GateMessagesSent);
            Due = mayHaveTickets ? now + Interval : MonotonicTime.Never;
        }

        if (now < Due)
        {
            return [];
        }

        List<TicketCheck> checks = [];
        AddHolders(tables, checks);
        foreach (QueueRow queue in tables.Queues.Rows.Where(queue => queue.Parked > 0))
        {
            AddParked(tables, queue.Name, checks);
        }

        Due = HasTickets(tables) ? now + Interval : MonotonicTime.Never;
        return checks;
    }

    private static bool HasTickets(EntityTables tables) =>
        tables.Queues.Rows.Any(queue => queue.Parked > 0) || tables.Scan(EntityTable.Gates).MoveNextOrPause();

    private void AddHolders(EntityTables tables, List<TicketCheck> checks)
    {
        StoreCursor row = tables.Store.Scan(_holdersFrom ?? [(byte)EntityTable.Gates], [(byte)EntityTable.Gates + 1]);
        _holdersFrom = null;
        for (int read = 0; _holdersFrom is null && row.MoveNextOrPause(); read++)
        {
            if (read == GateRowsPerRound || row.IsPaused)
            {
                _holdersFrom = row.Key.ToArray();
            }
            else if (GatesFeature.IsHolder(row.Key))
            {
                checks.Add(new TicketCheck(Ticket.Parser.ParseFrom(row.Value), IsAtGate: true));
            }
        }
    }

    private void AddParked(EntityTables tables, string queue, List<TicketCheck> checks)
    {
        byte[]? from = _parkedFrom.GetValueOrDefault(queue) ?? OwedKeys.IndexPrefix(queue, LaneState.Parked);
        for (int gates = 0; gates < GatesPerRound && ParkedReader.NextGate(tables, queue, ref from) is { } gate; gates++)
        {
            IEnumerable<Ticket> tickets = ParkedReader.FirstLanes(tables, queue, gate).Select(lane => lane.Row.Ticket).OfType<Ticket>();
            checks.AddRange(tickets.Select(ticket => new TicketCheck(ticket, IsAtGate: false)));
        }

        _parkedFrom[queue] = from;
    }
}
