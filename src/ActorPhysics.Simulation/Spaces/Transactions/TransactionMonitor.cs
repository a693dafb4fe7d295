using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>
/// <c>TransactionAtomicity</c> while it runs, over the states of all replicas of all groups: the parts of a transaction never end differently, and replicas that applied the same
/// know the same of every part.
/// </summary>
internal sealed class TransactionMonitor(SpaceTransactions transactions)
{
    /// <summary>Of parts that were never asked for anything nobody will ever know anything.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<OpenTry> _open = [];

    /// <summary>The parts that were seen prepared, and those that were when their client was dead.</summary>
    private readonly SortedSet<TransactionPartId> _prepared = [];
    private readonly SortedSet<TransactionPartId> _outlived = [];
    private readonly SortedDictionary<TransactionPartId, PartEnd> _parts = [];
    private readonly SortedDictionary<TransactionId, (PartState End, string Where)> _ends = [];
    private readonly SortedDictionary<(GroupId Group, LogIndex Applied), (string Known, ReplicaId Replica)> _known = [];

    /// <summary>A transaction is about to be tried under a new name.</summary>
    public void Begun(TransactionRecord record, TransactionId id, int parts, WorldTime now)
    {
        _open.RemoveAll(one => one.Unended.Count == 0 || now - one.Begun > Patience);
        _open.Add(new OpenTry(record, parts, now, [.. Enumerable.Range(0, parts).Select(part => new TransactionPartId(id, new PartNumber((uint)part)))]));
    }

    /// <summary>How parts ended, as the first replica had it that was seen to know.</summary>
    public IReadOnlyDictionary<TransactionPartId, PartEnd> Ends => _parts;

    /// <summary>A replica applied something.</summary>
    public void Look(SimulatedReplica replica)
    {
        if (replica.Actor?.Transactions is not { } table)
        {
            return;
        }

        (GroupId group, LogIndex applied) = (replica.Group.Founding.Group, replica.Actor.Progress.Applied.Index);
        string known = string.Join(' ', table.Prepared.Select(part => $"{part.Id}").Concat(table.OpenDecisions.Select(open => $"{open.Id}!")));
        if (!_known.TryAdd((group, applied), (known, replica.Subject.Id)) && _known[(group, applied)] is var other && other.Known != known)
        {
            replica.Group.Observatory.Report(Symptom.StatesDiverged, InvariantNames.TransactionAtomicity,
                $"{replica.Subject.Id} and {other.Replica} have applied through {applied}; one knows '{known}' to be undecided, the other '{other.Known}'");

            // How a part ends on a state that has diverged is only a consequence.
            return;
        }

        foreach (OpenTry one in _open)
        {
            one.Unended.RemoveAll(part => HasEnded(replica, one, part, table));
        }
    }

    /// <summary>Whether the part has ended at the replica; if so, as the others.</summary>
    private bool HasEnded(SimulatedReplica replica, OpenTry one, TransactionPartId part, TransactionTable table)
    {
        PartState state = table.StateOf(part, now: default, out PreparedPart? prepared, out FinishedPart? end);
        if (state == PartState.Prepared)
        {
            transactions.Count("KeyShared", isNew: _prepared.Add(part) && prepared!.Shared.Any(add => table.AddsOn(add.Key)!.Count > 1));
            transactions.Count("PreparedOutlivedClient", isNew: one.Record.IsOrphan && _outlived.Add(part));
        }

        if (end is null)
        {
            return false;
        }

        transactions.Count(end.Reason == AbortReason.Wounded ? "TombstoneLeft" : "VotedNo", isNew: end.State == PartState.Aborted && !_prepared.Contains(part));

        _parts.TryAdd(part, new PartEnd(state, end.Reason, replica.Group.Founding.Group, replica.Group.Observatory.Now.SinceBeginning));
        string where = $"{part} in {replica.Group.Founding.Group}";
        if (!_ends.TryAdd(part.Transaction, (state, where)) && _ends[part.Transaction] is var first && first.End != state)
        {
            replica.Group.Observatory.Report(Symptom.HalfCommitted, InvariantNames.TransactionAtomicity, $"{where} is {state}, and {first.Where} is {first.End}");
        }

        if (part.Part.IsHome && state == PartState.Committed && Enumerable.Range(1, one.Parts - 1).Any(other => !_prepared.Contains(new TransactionPartId(part.Transaction, new PartNumber((uint)other)))))
        {
            // Whoever proposed the commit had seen all parts prepared, so somebody applied them before.
            replica.Group.Observatory.Report(Symptom.HalfCommitted, InvariantNames.TransactionAtomicity, $"{where} is {state}, and not all other parts were ever prepared");
        }

        return true;
    }

    /// <param name="Unended">Its parts that nobody was seen to know the end of.</param>
    private sealed record OpenTry(TransactionRecord Record, int Parts, WorldTime Begun, List<TransactionPartId> Unended);
}

/// <summary>How a part ended, and where and when that was seen.</summary>
internal readonly record struct PartEnd(PartState State, AbortReason Reason, GroupId Group, TimeSpan At);
