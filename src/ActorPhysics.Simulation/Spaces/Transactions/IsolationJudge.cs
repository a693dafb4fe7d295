using ActorPhysics.Checking;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Core;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>
/// Judges transactions by what their clients saw. The whole history must be snapshot isolated, which allows write skew, and forbids lost updates and fractured
/// reads. Without the reads of snapshots it must be strictly serializable.
/// </summary>
/// <param name="end">When the run ended.</param>
internal sealed class IsolationJudge(IReadOnlyList<TransactionRecord> records, WorldTime end)
{
    private readonly List<Evidence> _evidence = [];
    private string? _undecided;

    /// <summary>Valid after <see cref="Judge"/>.</summary>
    public bool HasWriteSkew { get; private set; }

    public Judgement Judge()
    {
        foreach (TransactionRecord audit in records.Where(record => record is { Outcome: RecordedOutcome.Ok, Sum: not (null or 0) }))
        {
            _evidence.Add(new Evidence(Symptom.NoLegalOrder, InvariantNames.TransactionAtomicity, $"{audit} counted {audit.Sum} in all accounts, which hold nothing together", audit.Ended.SinceBeginning));
        }

        _evidence.AddRange(records.Where(record => record.Moment is not null).Select(SeenInPart).OfType<Evidence>());

        // Nobody will ever see anything of what was never tried.
        TransactionRecord[] rows = [.. records.Where(record => record.Reads.Count > 0 && (record.IsAsked || record.Outcome == RecordedOutcome.Ok))];
        Check(IsolationLevel.StrictSerializable, Array.FindAll(rows, row => row.Moment is null));
        HasWriteSkew = Check(IsolationLevel.SnapshotIsolation, rows).CountOf(new AnomalyType(AnomalyKind.AntiDependencyCycle)) > 0;
        return new Judgement(_evidence, _undecided);
    }

    private IsolationReport Check(IsolationLevel level, TransactionRecord[] rows)
    {
        IsolationReport report = IsolationChecker.Check(BuildHistory(rows, withSnapshots: level == IsolationLevel.SnapshotIsolation));
        if (report.Judge(level) == Verdict.Violated)
        {
            // It is there as soon as the last of its transactions is.
            (FoundAnomaly first, WorldTime at) = report.AnomaliesAt(level)
                .Select(anomaly =>
                    (anomaly, anomaly.Transactions.Select(row => rows[row]).Where(
                        row => row.Outcome == RecordedOutcome.Ok).Select(row => row.Ended).DefaultIfEmpty(end).Max()))
                .MinBy(found => found.Item2);
            _evidence.Add(new Evidence(Symptom.NoLegalOrder, InvariantNames.TransactionAtomicity, $"{first.Type}: {first.Draw(report.History)}", at.SinceBeginning));
        }
        else if (report.Judge(level) == Verdict.Undecided)
        {
            _undecided ??= $"whether transactions keep the level {IsolationLevels.Name(level)}: {report.Undecided}";
        }

        return report;
    }

    /// <summary>Each transaction is in a snapshot as a whole or not at all; null where that is so.</summary>
    private Evidence? SeenInPart(TransactionRecord snapshot)
    {
        SortedSet<string> seen = new(snapshot.Reads.SelectMany(read => read.List.Split(',')), StringComparer.Ordinal);
        foreach (TransactionRecord record in records.Where(record => record.Outcome == RecordedOutcome.Ok && record.Appends.Count > 1))
        {
            int parts = record.Appends.Count(append => seen.Contains($"{append.Element}"));
            if (parts > 0 && parts < record.Appends.Count)
            {
                return new Evidence(Symptom.NoLegalOrder, InvariantNames.TransactionAtomicity, $"{snapshot} shows {parts} of the {record.Appends.Count} lists changed by {record}", snapshot.Ended.SinceBeginning);
            }
        }

        return null;
    }

    /// <param name="withSnapshots">Whether reads under snapshot isolation are included.</param>
    private static TransactionHistory BuildHistory(TransactionRecord[] rows, bool withSnapshots)
    {
        Dictionary<(TransactionRecord, bool IsEnd), int> places = Place(rows);
        var history = new TransactionHistoryBuilder();
        for (int row = 0; row < rows.Length; row++)
        {
            TransactionRecord record = rows[row];
            history.Begin(record.Process, places[(record, false)], row);

            // What was aborted may have read things of several moments: it was aborted for that.
            foreach ((string key, string list) in record.Outcome == RecordedOutcome.Ok
                && (withSnapshots || !record.IsSnapshotIsolated) ? record.Reads : [])
            {
                history.ReadList(history.Token(key), [.. list.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(history.Token)]);
            }

            foreach ((string key, ulong element) in record.Appends)
            {
                history.Append(history.Token(key), history.Token($"{element}"));
            }

            history.End(
                record.Outcome switch
                {
                    RecordedOutcome.Ok => ObservedOutcome.Committed,
                    RecordedOutcome.Fail =>
                    ObservedOutcome.Aborted,
                    _ => ObservedOutcome.Unknown
                },
                places.GetValueOrDefault((record, true), int.MaxValue));
        }

        return history.Build();
    }

    /// <summary>What happens at one moment counts as concurrent: beginnings come before ends.</summary>
    private static Dictionary<(TransactionRecord, bool IsEnd), int> Place(TransactionRecord[] rows)
    {
        IEnumerable<(WorldTime At, bool IsEnd, int Row)> events = rows.Select((row, number) => (row.Begun, false, number))
            .Concat(rows.Select((row, number) => (At: row.Ended, true, number)).Where(end => end.At != WorldTime.Never));
        return events.Order().Select((one, place) => (one, place)).ToDictionary(pair => (rows[pair.one.Row], pair.one.IsEnd), pair => pair.place);
    }
}
