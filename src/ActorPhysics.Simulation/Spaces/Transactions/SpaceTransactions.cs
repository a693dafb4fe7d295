using ActorPhysics.Checking;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>Everything about the transactions of a run: who carries them out, what became of them, and whether it may be so.</summary>
internal sealed class SpaceTransactions : IWorldPart
{
    private readonly SpaceRun _run;
    private readonly TransactionPlan _plan;
    private readonly TransactingClient[] _clients;
    private readonly TransactionMonitor _monitor;
    private readonly SeededRandom _random;
    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Key, LogTime Moment), string> _moments = [];

    public SpaceTransactions(SpaceRun run, TransactionPlan plan, SeededRandom random)
    {
        (_run, _plan, _random) = (run, plan, random);
        _monitor = new TransactionMonitor(this);
        _clients = [.. Enumerable.Range(0, plan.Clients).Select(index => new TransactingClient(run, plan, index, random.Fork()))];
    }

    /// <summary>A second space, of which the operator wants nothing; its groups move as any.</summary>
    public const string Ledger = "ledger";

    /// <summary>Keys that hold lists, in both spaces. Plain clients have keys of their own.</summary>
    public static readonly (string Space, string Key)[] Lists = [(SpaceRun.SpaceName, "k1-list"), (SpaceRun.SpaceName, "k4-list"), (SpaceRun.SpaceName, "k8-list"), (Ledger, "list-a"), (Ledger, "list-b")];

    /// <summary>Keys that hold money, in both spaces; together always none.</summary>
    public static readonly (string Space, string Key)[] Accounts = [(SpaceRun.SpaceName, "k2-account"), (SpaceRun.SpaceName, "k6-account"), (Ledger, "account-a"), (Ledger, "account-b"), (Ledger, "account-c")];

    /// <summary>All transactions in the order of their beginning.</summary>
    public List<TransactionRecord> Records { get; } = [];

    /// <summary>How often each thing happened that a search should meet.</summary>
    public IEnumerable<KeyValuePair<string, int>> Counts => _counts
        .Append(KeyValuePair.Create("TransactionCommitted", Records.Count(record => record.Outcome == OperationOutcome.Ok && record.Tries.Count > 0)))
        .Append(KeyValuePair.Create("TransactionOverGroups", Records.Count(record => record.Outcome == OperationOutcome.Ok && record.Tries.Count > 0 && record.Tries[^1].Parts > 1)));

    public IEnumerable<SpaceSettings> Spaces => [new() { Name = Ledger, Specification = "kv", InitialShards = 2, Replicas = _run.Plan.Replicas }];

    public (Symptom Symptom, string What)? Unfinished => Open(_run.Living.Select(group => group.Founding.Group)) is { } open ? (Symptom.TransactionUnfinished, open) : null;

    public void Count(string what, bool isNew = true) => _counts[what] = _counts.GetValueOrDefault(what) + (isNew ? 1 : 0);

    public void Start()
    {
        foreach (TransactingClient client in _clients)
        {
            _run.After(_random.Exponential(_plan.ThinkTime), client.Begin);
        }
    }

    /// <summary>The sessions in which these clients write without a transaction.</summary>
    public HashSet<SessionId> Sessions { get; } = [];

    /// <summary>A client is about to ask the groups of a transaction's parts.</summary>
    public void Begun(TransactionRecord record, TransactionId id, int parts)
    {
        record.IsAsked = true;
        record.Tries.Add((id, parts));
        _monitor.Begun(record, id, parts, _run.Events.Now);
    }

    /// <summary>A replica applied something.</summary>
    public void Look(SimulatedReplica replica) => _monitor.Look(replica);

    /// <summary>How parts ended, as replicas have it.</summary>
    public IReadOnlyDictionary<TransactionPartId, PartEnd> Ends => _monitor.Ends;

    /// <summary>What a key held at a moment is one thing, whichever replica tells it and whenever.</summary>
    public void CompareAt(LogTime moment, string key, string value)
    {
        if (!_moments.TryAdd((key, moment), value) && _moments[(key, moment)] != value)
        {
            _run.Groups.First().Observatory.Report(Symptom.WrongRead, InvariantNames.TransactionAtomicity, $"'{key}' held '{_moments[(key, moment)]}' at {moment}, and now it held '{value}' then");
        }
    }

    /// <summary>Every client has committed something since.</summary>
    public bool IsServedSince(WorldTime since) => Array.TrueForAll(_clients, client => client.LastCommit >= since);

    /// <summary>What is still under way or locked, for people; null when nothing is.</summary>
    private string? Open(IEnumerable<GroupId> groups)
    {
        if (Array.Find(_clients, client => !client.IsIdle) is { } busy)
        {
            return $"{busy.Name} waits for {busy.Describe()}";
        }

        foreach (GroupId group in groups)
        {
            if (_run.LeaderOf(group)?.Actor?.Transactions is { } table && (table.HasLocks || table.OpenDecisions.Count > 0))
            {
                return $"{group} holds keys for {string.Join(", ", table.Prepared.Select(part => part.Id))}, and has open decisions about {string.Join(", ", table.OpenDecisions.Select(open => open.Id))}";
            }
        }

        return null;
    }

    /// <summary>The history of all lists is strictly serializable, and no transaction has ever seen money come from nowhere.</summary>
    public Judgement Judge()
    {
        var evidence = new List<Evidence>();
        foreach (TransactionRecord audit in Records.Where(record => record is { Outcome: OperationOutcome.Ok, Sum: not (null or 0) }))
        {
            evidence.Add(new Evidence(Symptom.NoLegalOrder, InvariantNames.TransactionAtomicity, $"{audit} counted {audit.Sum} in all accounts, which hold nothing together", audit.Ended.SinceBeginning));
        }

        evidence.AddRange(Records.Where(record => record.Moment is not null).Select(SeenInPart).OfType<Evidence>());
        IsolationReport report = IsolationChecker.Check(BuildHistory(out TransactionRecord[] rows));
        if (report.Judge(IsolationLevel.StrictSerializable) == Verdict.Violated)
        {
            // It is there as soon as the last of its transactions is.
            (FoundAnomaly first, WorldTime at) = report.AnomaliesAt(IsolationLevel.StrictSerializable)
                .Select(anomaly => (anomaly, anomaly.Transactions.Select(row => rows[row]).Where(row => row.Outcome == OperationOutcome.Ok).Select(row => row.Ended).DefaultIfEmpty(_run.Events.Now).Max()))
                .MinBy(found => found.Item2);
            evidence.Add(new Evidence(Symptom.NoLegalOrder, InvariantNames.TransactionAtomicity, $"{first.Type}: {first.Draw(report.History)}", at.SinceBeginning));
        }

        return new Judgement(evidence, report.Judge(IsolationLevel.StrictSerializable) == Verdict.Undecided ? $"whether transactions are strictly serializable: {report.Undecided}" : null);
    }

    /// <summary>Each transaction is in a snapshot as a whole or not at all; null where that is so.</summary>
    private Evidence? SeenInPart(TransactionRecord snapshot)
    {
        SortedSet<string> seen = new(snapshot.Reads.SelectMany(read => read.List.Split(',')), StringComparer.Ordinal);
        foreach (TransactionRecord record in Records.Where(record => record.Outcome == OperationOutcome.Ok && record.Appends.Count > 1))
        {
            int parts = record.Appends.Count(append => seen.Contains($"{append.Element}"));
            if (parts > 0 && parts < record.Appends.Count)
            {
                return new Evidence(Symptom.NoLegalOrder, InvariantNames.TransactionAtomicity, $"{snapshot} shows {parts} of the {record.Appends.Count} lists changed by {record}", snapshot.Ended.SinceBeginning);
            }
        }

        return null;
    }

    private TransactionHistory BuildHistory(out TransactionRecord[] rows)
    {
        // Nobody will ever see anything of what was never tried, and what was aborted may have read things of several moments: it was aborted for that.
        // Snapshots are of earlier moments.
        rows = [.. Records.Where(record => record.Moment is null && record.Reads.Count > 0 && (record.IsAsked || record.Outcome == OperationOutcome.Ok))];
        Dictionary<(TransactionRecord, bool IsEnd), int> places = Place(rows);
        var history = new TransactionHistoryBuilder();
        for (int row = 0; row < rows.Length; row++)
        {
            TransactionRecord record = rows[row];
            history.Begin(record.Process, places[(record, false)], row);
            foreach ((string key, string list) in record.Outcome == OperationOutcome.Ok ? record.Reads : [])
            {
                history.ReadList(history.Token(key), [.. list.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(history.Token)]);
            }

            foreach ((string key, ulong element) in record.Appends)
            {
                history.Append(history.Token(key), history.Token($"{element}"));
            }

            history.End(
                record.Outcome switch { OperationOutcome.Ok => TransactionOutcome.Committed, OperationOutcome.Fail => TransactionOutcome.Aborted, _ => TransactionOutcome.Unknown },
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
