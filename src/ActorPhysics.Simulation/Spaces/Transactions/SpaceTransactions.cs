using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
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
    private readonly Tally _tally = new();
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
    public IEnumerable<KeyValuePair<string, int>> Counts => _tally.Counts
        .Append(KeyValuePair.Create("TransactionCommitted", Records.Count(record => record.Outcome == RecordedOutcome.Ok && record.Tries.Count > 0)))
        .Append(KeyValuePair.Create(
            "TransactionOverGroups",
            Records.Count(record =>
                record.Outcome == RecordedOutcome.Ok && record.Tries.Count > 0 && record.Tries[^1].Parts > 1)));

    public IEnumerable<SpaceSettings> Spaces => [new() { Name = Ledger, Specification = "kv", InitialShards = 2, Replicas = _run.Plan.Replicas }];

    public (Symptom Symptom, string What)? Unfinished => Open(_run.Living.Select(group => group.Founding.Group)) is { } open ? (Symptom.TransactionUnfinished, open) : null;

    public void Count(string what, bool isNew = true) => _tally.Add(what, isNew ? 1 : 0);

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

    /// <summary>One commit is enough, since a client may lose every conflict.</summary>
    public bool IsServedInOutage(WorldTime since) =>
        Array.TrueForAll(_clients, client => client.LastServed >= since) && Array.Exists(_clients, client => client.LastCommit >= since);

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

    /// <summary>The history of all lists keeps its isolation levels, and no transaction has ever seen money come from nowhere.</summary>
    public Judgement Judge()
    {
        var judge = new IsolationJudge(Records, _run.Events.Now);
        Judgement judgement = judge.Judge();
        Count("WriteSkew", judge.HasWriteSkew);
        return judgement;
    }
}
