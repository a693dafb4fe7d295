using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>Compares what became of transactions at the replicas, and what clients were told, with what the trunks of all groups make of them.</summary>
/// <param name="groups">Led to the ends of their trunks.</param>
/// <param name="end">When the run ended.</param>
internal sealed class TransactionJudge(SpaceTransactions transactions, SortedDictionary<GroupId, ModelGroup> groups, TimeSpan end)
{
    private readonly List<Evidence> _evidence = [];

    public IReadOnlyList<Evidence> Judge()
    {
        SortedSet<TransactionId> apart = ComparePartEnds();
        SortedDictionary<TransactionId, SortedDictionary<(PartNumber Part, PartState State), GroupId>> known = Collect();
        foreach (TransactionRecord record in transactions.Records.Where(record => !record.Tries.Exists(one => apart.Contains(one.Id))))
        {
            JudgeTransaction(record, [.. record.Tries.Select(one => known.GetValueOrDefault(one.Id, []))]);
        }

        return _evidence;
    }

    /// <summary>Each part ended at the replicas as the trunk of their group says.</summary>
    /// <returns>The transactions of which that is not so: whatever else is wrong with them follows from it.</returns>
    private SortedSet<TransactionId> ComparePartEnds()
    {
        var apart = new SortedSet<TransactionId>();
        foreach ((TransactionPartId part, PartEnd seen) in transactions.Ends)
        {
            ModelTransactions trunk = groups[seen.Group].Transactions;
            if (trunk.StateOf(part) != seen.State)
            {
                // A part that goes by what its transaction has read, and is judged otherwise by the trunk: the read was wrong, or is taken for wrong.
                bool isReadWrong = trunk.IsOutdated(part) || seen.Reason == AbortReason.Conflict;
                apart.Add(part.Transaction);
                Add(isReadWrong ? Symptom.WrongRead : Symptom.WrongResult, seen.At,
                    $"{part} is {seen.State} in {seen.Group} ({seen.Reason}), where the trunk makes it {trunk.StateOf(part)}{(trunk.IsOutdated(part) ? ", for it had read what was not so" : "")}");
            }
        }

        return apart;
    }

    /// <summary>What any group's trunk makes of each part; more than one thing where groups differ.</summary>
    private SortedDictionary<TransactionId, SortedDictionary<(PartNumber Part, PartState State), GroupId>> Collect()
    {
        var known = new SortedDictionary<TransactionId, SortedDictionary<(PartNumber Part, PartState State), GroupId>>();
        foreach (ModelGroup group in groups.Values)
        {
            foreach ((TransactionPartId part, PartState state) in group.Transactions.Known)
            {
                known.TryAdd(part.Transaction, []);
                known[part.Transaction].TryAdd((part.Part, state), group.Id);
            }
        }

        return known;
    }

    /// <summary>All parts have ended alike, as the client was told, and under one of its names at most the transaction took effect.</summary>
    private void JudgeTransaction(TransactionRecord record, SortedDictionary<(PartNumber Part, PartState State), GroupId>[] tries)
    {
        TimeSpan at = record.Ended == WorldTime.Never ? end : record.Ended.SinceBeginning;
        foreach (SortedDictionary<(PartNumber Part, PartState State), GroupId> one in tries.Where(one => IsCommitted(one) && one.Keys.Any(part => part.State == PartState.Aborted)))
        {
            Add(Symptom.HalfCommitted, at, $"{record}: {string.Join(", ", one.Select(part => $"part {part.Key.Part} is {part.Key.State} in {part.Value}"))}");
        }

        int effects = tries.Count(IsCommitted);
        if (effects > 1)
        {
            Add(Symptom.ExecutedTwice, at, $"{record} took effect under {effects} names");
        }
        else if (record.Outcome == RecordedOutcome.Fail && effects > 0)
        {
            Add(Symptom.FalseRefusal, at, $"{record}, and yet it took effect");
        }
        else if (record.Outcome == RecordedOutcome.Ok && tries.Length > 0
            && record.Tries[^1].Parts - tries[^1].Keys.Count(
                part => part.State != PartState.Aborted) is > 0 and var missing)
        {
            Add(Symptom.PhantomAcknowledgement, at, $"{record}, and {missing} of its {record.Tries[^1].Parts} parts never took effect");
        }
    }

    private static bool IsCommitted(SortedDictionary<(PartNumber Part, PartState State), GroupId> parts) => parts.Keys.Any(part => part.State == PartState.Committed);

    private void Add(Symptom symptom, TimeSpan after, string detail) => _evidence.Add(new Evidence(symptom, InvariantNames.TransactionAtomicity, detail, after));
}
