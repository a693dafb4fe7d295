using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Halting;

/// <summary>A quarantine order and the index of the entry that holds it.</summary>
internal sealed record LoggedOrder(LogIndex At, QuarantineOrder Order);

/// <summary>The quarantine and acceptance orders in a replica's log. They follow the entry that they concern, so the log is scanned ahead of the state machine.</summary>
internal sealed class QuarantineIndex(HistoryLog log)
{
    private readonly List<LoggedOrder> _orders = [];
    private readonly List<(LogIndex At, ReplicaId Replica)> _acceptances = [];
    private LogPosition _scanned = log.Base;
    private LogIndex _committed;

    /// <summary>Catches up with the log; call it before asking anything.</summary>
    /// <param name="restored">Where the state came from a snapshot. The replica has itself applied what follows, through <paramref name="applied"/>.</param>
    /// <exception cref="InvariantViolationException">The replica applied a command before it learned of its quarantine.</exception>
    public void Refresh(LogIndex restored, LogIndex applied, LogIndex committed)
    {
        LogIndex from = _scanned.Index;
        if (log.EpochAt(from) != _scanned.Epoch)
        {
            // The uncommitted tail was pruned, or a snapshot replaced the log.
            _orders.RemoveAll(logged => logged.At > _committed);
            _acceptances.RemoveAll(acceptance => acceptance.At > _committed);
            from = LogIndex.Max(_committed, log.Base.Index);
        }

        for (LogIndex index = log.NextInMemory(from); index <= log.End; index = log.NextInMemory(index))
        {
            if (OrderIn(log[index]) is { } order)
            {
                Invariant.Require(order.Step != QuarantineStep.Confirm || order.Entry <= restored || order.Entry > applied, InvariantNames.StateMachineSafety, order,
                    static x => $"this replica applied entry {x.Entry.Value}, which the group has quarantined; replace it by a new member");
                _orders.Add(new LoggedOrder(index, order));
            }
            else if (AcceptedIn(log[index]) is { IsNone: false } replica)
            {
                _acceptances.Add((index, replica));
            }
        }

        (_scanned, _committed) = (log.Tail, committed);
    }

    /// <summary>The proposal for an entry that has no committed decision. While there is one, the entry must not be applied.</summary>
    public LoggedOrder? PendingFor(LogIndex entry) => _orders.Count == 0 ? null
        : Find(QuarantineStep.Propose, entry).FirstOrDefault(proposal => DecisionOf(proposal) is not { } decision || decision.At > _committed);

    /// <summary>The order that confirms or cancels a proposal, committed or not.</summary>
    public LoggedOrder? DecisionOf(LoggedOrder proposal) => _orders.Find(logged => logged.Order.Proposal == proposal.At);

    /// <summary>The commands of an entry whose quarantine is committed.</summary>
    public EntryOrdinal[] QuarantinedIn(LogIndex entry) => _orders.Count == 0 ? []
        : [.. Find(QuarantineStep.Confirm, entry).Where(logged => logged.At <= _committed).Select(logged => logged.Order.Ordinal)];

    /// <summary>A copy of <see cref="QuarantinedIn"/> for every entry that an order names.</summary>
    public Dictionary<LogIndex, EntryOrdinal[]> AllQuarantined() => _orders.Select(logged => logged.Order.Entry).Distinct().ToDictionary(entry => entry, QuarantinedIn);

    /// <summary>The newest order to accept a replica's state, committed or not; its index is zero if there is none.</summary>
    public (LogIndex At, ReplicaId Replica) LastAcceptance => _acceptances.LastOrDefault();

    /// <summary>Whether a committed order, in this entry or a later one, makes the replica's state the group's.</summary>
    public bool AcceptsStateOf(ReplicaId replica, LogIndex entry)
    {
        foreach ((LogIndex at, ReplicaId accepted) in _acceptances)
        {
            if (accepted == replica && at >= entry && at <= _committed)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether an entry's digest was logged before a command in it, or before it, was quarantined. It then describes a history that was given up.</summary>
    public bool Voids(LogIndex entry, LogIndex carrier)
    {
        foreach (LoggedOrder logged in _orders)
        {
            if (logged.Order.Step == QuarantineStep.Confirm && logged.Order.Entry <= entry && logged.At >= carrier && logged.At <= _committed)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The log must keep such entries in memory, because the scan skips evicted ones.</summary>
    public static bool IsOrder(CommandEntry entry) => TryReadOrder(entry, out _) || !AcceptedIn(entry).IsNone;

    private static ReplicaId AcceptedIn(LogEntry entry) =>
        entry is CommandEntry { CommandCount: 1 } single && LoggedDigests.TryFind(single.Commands.Span, out LoggedDigests digests) ? digests.Accepted : ReplicaId.None;

    private static bool TryReadOrder(LogEntry entry, out CommandView command)
    {
        command = default;
        return entry is CommandEntry { CommandCount: 1 } single && new CommandBatchReader(single.Commands.Span).TryRead(out command) && command.Kind == CommandKind.Quarantine;
    }

    private IEnumerable<LoggedOrder> Find(QuarantineStep step, LogIndex entry) => _orders.Where(logged => logged.Order.Step == step && logged.Order.Entry == entry);

    private static QuarantineOrder? OrderIn(LogEntry entry) =>
        TryReadOrder(entry, out CommandView command)
            ? QuarantineOrder.Decode(command.Payload) ?? throw new InvariantViolationException("EntryDecodable", $"this build cannot read the quarantine order at {entry.Position}")
            : null;
}
