using System.Globalization;
using ActorPhysics.Core;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Spaces.Transactions;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>
/// Judges the values of a restored cluster by what clients saw of the old one. Each value, and each transaction's presence or absence, can be true only at
/// some times. A consistent cut has one instant during the backup at which all of them are.
/// </summary>
/// <param name="restored">The values by key, and the last sequence numbers by stream. No name is used twice.</param>
internal sealed class CutJudge(TakenBackup backup, IReadOnlyDictionary<string, string> restored)
{
    private readonly List<(string Invariant, string Detail)> _faults = [];
    private readonly List<string> _narrowedBy = [];
    private Period[] _instants = [new(backup.Began, backup.Ended)];

    /// <returns>What is wrong; empty for a consistent cut.</returns>
    public IReadOnlyList<(string Invariant, string Detail)> Judge(IReadOnlyList<OperationRecord> operations, IReadOnlyList<TransactionRecord> transactions, IReadOnlyList<AppendAttempt> appends)
    {
        ILookup<string?, OperationRecord> writes = operations.Where(MayHaveWritten)
            .ToLookup(write => (write.Drawn.Operation as KeyValueSpecification.KeyOperation)?.Key, StringComparer.Ordinal);
        foreach (string key in KeyValueWorkload.Sharded.Keys)
        {
            JudgeKey(key, [.. writes[key]]);
        }

        foreach (TransactionRecord transaction in transactions.Where(transaction => transaction.Appends.Count > 0))
        {
            JudgeTransaction(transaction);
        }

        foreach ((_, string key) in SpaceTransactions.Lists)
        {
            JudgeList(key, transactions);
        }

        foreach (IGrouping<string, AppendAttempt> stream in appends.GroupBy(append => append.Stream, StringComparer.Ordinal))
        {
            JudgeStream(stream.Key, [.. stream]);
        }

        if (SpaceTransactions.Accounts.Sum(account => NumberAt(account.Key)) is not 0 and var sum)
        {
            _faults.Add((InvariantNames.TransactionAtomicity, $"the accounts hold {sum} together, and should hold 0"));
        }

        return _faults;
    }

    private static bool HasWritten(OperationRecord write) =>
        write is { Outcome: RecordedOutcome.Ok, Status: CommandStatus.Applied }
            && KvResult.OutcomeOf(write.Result) is KvOutcome.Stored or KvOutcome.Deleted;

    /// <summary>A weak write is acknowledged without its result.</summary>
    private static bool MayHaveWritten(OperationRecord operation) => !operation.Drawn.IsQuery
        && (operation.Outcome == RecordedOutcome.Ok ? operation.Result.Length == 0 || HasWritten(operation)
            : operation.Outcome != RecordedOutcome.Fail);

    private static bool Follows(OperationRecord later, OperationRecord earlier) => earlier.Outcome == RecordedOutcome.Ok
        && (later.Invoked > earlier.Completed || (later.Place.Coordinate.Group == earlier.Place.Coordinate.Group && later.Place.Coordinate.Index > earlier.Place.Coordinate.Index));

    /// <summary>Null for a delete.</summary>
    private static string? ValueOf(OperationRecord write) => write.Drawn.Operation switch
    {
        KeyValueSpecification.Put put => put.Value,
        KeyValueSpecification.PutIfAbsent put => put.Value,
        KeyValueSpecification.CompareAndSet set => set.Value,
        _ => null,
    };

    private static WorldTime FirstAnswerTo(IEnumerable<OperationRecord> writes) => writes.Where(HasWritten).Select(write => write.Completed).DefaultIfEmpty(WorldTime.Never).Min();

    /// <summary>A value can be there from the call that wrote it until a later write is acknowledged.</summary>
    private void JudgeKey(string key, OperationRecord[] writes)
    {
        string? value = restored.GetValueOrDefault(key);
        IEnumerable<Period> periods = writes.Where(write => ValueOf(write) == value)
            .Select(write => new Period(write.Invoked, FirstAnswerTo(writes.Where(later => Follows(later, write)))));
        Require($"'{key}' is {(value is null ? "absent" : $"'{value.TrimEnd('.')}'")}", value is null ? [new(default, FirstAnswerTo(writes)), .. periods] : [.. periods]);
    }

    /// <summary>One that was under way at the cut may end differently in the two clusters.</summary>
    private void JudgeTransaction(TransactionRecord transaction)
    {
        int present = transaction.Appends.Count(append => ElementsOf(append.Key).Contains($"{append.Element}", StringComparer.Ordinal));
        if (present == transaction.Appends.Count)
        {
            Require($"{transaction} is present",
                [new(transaction.Begun,
                    transaction.Outcome == RecordedOutcome.Fail ? transaction.Ended : WorldTime.Never)]);
        }
        else if (present > 0)
        {
            _faults.Add((InvariantNames.TransactionAtomicity, $"{transaction} is in {present} of its {transaction.Appends.Count} lists"));
        }
        else if (transaction.Outcome == RecordedOutcome.Ok)
        {
            Require($"{transaction} is missing", [new(default, transaction.Ended)]);
        }
    }

    /// <summary>A list is what its last writer read, and that writer's element.</summary>
    private void JudgeList(string key, IReadOnlyList<TransactionRecord> transactions)
    {
        if (restored.TryGetValue(key, out string? list) && !transactions.Any(transaction =>
            transaction.Appends.Exists(append => append.Key == key && transaction.Reads.Exists(read => read.Key == key && $"{read.List},{append.Element}" == list))))
        {
            _faults.Add((InvariantNames.TransactionAtomicity, $"'{key}' is '{list}', which nobody wrote"));
        }
    }

    /// <summary>A stream ends where an append ended, until a later one is acknowledged.</summary>
    private void JudgeStream(string stream, AppendAttempt[] appends)
    {
        long last = NumberAt(stream);
        WorldTime until = appends.Where(append => append.Sequences[^1] > last).Select(append => append.AcknowledgedAt).DefaultIfEmpty(WorldTime.Never).Min();
        Require($"the stream '{stream}' ends at {last}", last == 0 ? [new(default, until)]
            : [.. appends.Where(append => !append.IsRefused && append.Sequences[^1] == last).Select(append => new Period(append.Began, until))]);
    }

    private long NumberAt(string key) => long.Parse(restored.GetValueOrDefault(key, "0"), CultureInfo.InvariantCulture);

    private string[] ElementsOf(string list) => restored.GetValueOrDefault(list, "").Split(',');

    private void Require(string fact, Period[] periods)
    {
        Period[] shared = [.. _instants.SelectMany(instants => periods.Select(instants.Intersect)).Where(period => !period.IsEmpty).Distinct()];
        string when = $"{fact}, which was so {(periods.Length == 0 ? "at no time" : $"only {string.Join(" or ", periods)}")}";
        if (shared.Length == 0)
        {
            bool isDuringBackup = Array.Exists(periods, period => !period.Intersect(new Period(backup.Began, backup.Ended)).IsEmpty);
            _faults.Add((InvariantNames.ReadFreshness, isDuringBackup ? $"no instant fits: {string.Join("; ", _narrowedBy.Append(when))}" : when));
        }
        else if (!shared.SequenceEqual(_instants))
        {
            _instants = shared;
            _narrowedBy.Add(when);
        }
    }

    /// <summary>Includes both ends.</summary>
    private readonly record struct Period(WorldTime From, WorldTime To)
    {
        public bool IsEmpty => From > To;

        public Period Intersect(Period other) => new(WorldTime.Max(From, other.From), To < other.To ? To : other.To);

        public override string ToString() => To == WorldTime.Never ? $"from {From} on" : $"from {From} to {To}";
    }
}
