using System.Globalization;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>
/// Runs transactions through the shipped client, one at a time: reads lists and appends to some of them, moves money between accounts in one round, counts all the money, or reads a single
/// list, and perhaps appends to it, without a transaction. Some plans also use snapshot isolation.
/// It may die at any step; then another one takes its place, which knows nothing of what it left.
/// </summary>
internal sealed class TransactingClient(SpaceRun run, TransactionPlan plan, int index, SeededRandom random)
{
    /// <summary>Enough for the reads, prepares and finishes of most transactions.</summary>
    private const int MostStepsToDeath = 24;
    private const int LeastBalance = -30;
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>Whoever does not know how so many ended waits with the next.</summary>
    private const int MostDoubtful = 3;

    // Some clients' clocks are further ahead than a group accepts.
    private readonly TimeSpan _wallOffset = TimeSpan.FromMilliseconds(random.OneIn(6) ? 2 * (long)TransactionLimits.MaxAheadMs : random.Between(-1000, 1000));
    private readonly List<TransactionRecord> _doubtful = [];
    private ClientProcess _process = null!;
    private TransactionClient _transactions = null!;
    private TransactionRecord? _current;
    private TimeLimit _deadline;
    private int _stepsToDeath;
    private int _unknown;

    public string Name => $"transacting client {index}";

    /// <summary>Nothing is under way, and no outcome is unknown that could be known.</summary>
    public bool IsIdle => _current is null && _doubtful.Count == 0;

    /// <summary>When it last heard that a transaction had committed.</summary>
    public WorldTime LastCommit { get; private set; }

    /// <summary>When anything that it asked for last succeeded, be it a read.</summary>
    public WorldTime LastServed { get; private set; }

    /// <summary>
    /// A snapshot waits for the slowest wall clock, and for some seconds after a rewind. If that takes most of the deadline, its failure says
    /// nothing about the outage that is judged.
    /// </summary>
    private bool AvoidsSnapshots => run.Plan.Outage is not null && run.Cluster.Network.IsHealed
        && (WrongClocks.OutvoteTheTruth(run.Plan.World)
            || run.InService.Max(node => node.Clock.WallOffset) - run.InService.Min(node => node.Clock.WallOffset) > plan.Deadline / 2);

    /// <summary>What it waits for, for people.</summary>
    public string Describe() => string.Join("; ", _doubtful.Append(_current!).Where(record => record is not null));

    /// <summary>Begins, and goes on until the world ends.</summary>
    public void Begin()
    {
        if (_current is not null || !run.MayBegin)
        {
            return;
        }

        if (_doubtful.Count >= MostDoubtful)
        {
            run.After(AskAgainAfter, Begin);
            return;
        }

        if (_process is null or { IsDead: true })
        {
            ClientPlan client = run.Plan.World.Clients with { OperationDeadline = plan.Deadline, MisdirectedPercent = 6 };
            _process = new ClientProcess(Name, run.Clients, client, random.Fork(), _wallOffset) { Sending = OnSending, Receiving = OnReceiving };
            _transactions = _process.Client.TransactionsBy(new ObservingCarrier(_process, run.Transactions!, () => _current!));
        }

        if (random.Below(100) < plan.DeathsPercent && _stepsToDeath == 0)
        {
            _stepsToDeath = 1 + random.Below(MostStepsToDeath);
        }

        _current = new TransactionRecord(index + (_unknown * plan.Clients), run.Events.Now);
        run.Transactions!.Records.Add(_current);
        _deadline = new TimeLimit(_process.Client.Options.Clock, plan.Deadline);
        _process.Watch(RunAsync(_current));
    }

    private async Task RunAsync(TransactionRecord record)
    {
        RecordedOutcome outcome;
        try
        {
            outcome = await (random.Below(10) switch
            {
                0 or 1 => AppendPlainlyAsync(record),
                2 => random.OneIn(2) && !AvoidsSnapshots ? ReadSnapshotAsync(record) : CountMoneyAsync(record),
                _ when plan.UsesSnapshotIsolation && random.OneIn(2) && !AvoidsSnapshots => RunIsolatedAsync(record),
                3 or 4 or 5 => MoveMoneyAsync(record),
                6 or 7 when plan.SharesKeys => MoveMoneyAsync(record),
                _ => AppendAsync(record),
            }).ConfigureAwait(false);
        }
        catch (RequestException failure)
        {
            outcome = failure.MayHaveTakenEffect ? RecordedOutcome.Unknown : RecordedOutcome.Fail;
        }

        if (!record.IsOrphan)
        {
            End(outcome);
        }
    }

    private async Task<RecordedOutcome> ReadSnapshotAsync(TransactionRecord record)
    {
        LogTime moment = default;
        string[] values = await _process.Client.ReadSnapshotAsync(level =>
        {
            run.Transactions!.Count("MomentRefused", isNew: moment != default);
            moment = level.Moment;
            return Task.WhenAll(SpaceTransactions.Lists.Concat(SpaceTransactions.Accounts).Select(key => ReadAsync(key, [], level)));
        }).ConfigureAwait(false);
        run.Transactions!.Count("SnapshotRead");
        record.Moment = moment;
        record.Reads.AddRange(SpaceTransactions.Lists.Select((list, place) => (list.Key, values[place])));
        record.Sum = values[SpaceTransactions.Lists.Length..].Sum(MoneyIn);
        return RecordedOutcome.Ok;
    }

    private async Task<RecordedOutcome> CountMoneyAsync(TransactionRecord record)
    {
        List<TransactionStep> steps = [];
        record.Sum = 0;
        foreach ((string, string) account in SpaceTransactions.Accounts)
        {
            record.Sum += MoneyIn(await ReadAsync(account, steps).ConfigureAwait(false));
        }

        return await CommitAsync(record, steps).ConfigureAwait(false);
    }

    private Task<RecordedOutcome> MoveMoneyAsync(TransactionRecord record)
    {
        (string Space, string Key) from = random.Pick(SpaceTransactions.Accounts);
        (string Space, string Key) to = random.Pick([.. SpaceTransactions.Accounts.Where(account => account != from)]);

        // Debits that share a key are large enough for two to break its bound.
        int amount = 1 + random.Below(plan.SharesKeys ? -LeastBalance : 10);
        List<TransactionStep> steps = [Do(from, KvCommands.Add(from.Key, -amount, LeastBalance)), Do(to, KvCommands.Add(to.Key, amount))];
        return CommitAsync(record, steps.ConvertAll(step => plan.SharesKeys && !random.OneIn(8) ? step.WithoutResult() : step));
    }

    private async Task<RecordedOutcome> AppendAsync(TransactionRecord record)
    {
        List<TransactionStep> steps = [];
        foreach ((string Space, string Key) list in SpaceTransactions.Lists.Where(_ => random.OneIn(2)).DefaultIfEmpty(SpaceTransactions.Lists[0]))
        {
            if (MayAppend(record, list.Key, await ReadAsync(list, steps).ConfigureAwait(false)) is { } longer)
            {
                steps.Add(Do(list, KvCommands.Put(list.Key, longer)));
            }
        }

        return await CommitAsync(record, steps).ConfigureAwait(false);
    }

    /// <summary>Writes whole values that follow from its reads, so a conflict that goes unnoticed loses an element or money.</summary>
    private async Task<RecordedOutcome> RunIsolatedAsync(TransactionRecord record)
    {
        record.IsSnapshotIsolated = true;
        Transaction transaction = _transactions.Begin(TransactionIsolation.Snapshot);
        if (random.OneIn(3))
        {
            await MoveMoneyAsync(transaction, record).ConfigureAwait(false);
        }
        else
        {
            foreach ((string Space, string Key) list in SpaceTransactions.Lists.Where(_ => random.OneIn(2)).DefaultIfEmpty(SpaceTransactions.Lists[0]))
            {
                if (MayAppend(record, list.Key, await ReadAsync(transaction, list).ConfigureAwait(false)) is { } longer)
                {
                    transaction.Add(Do(list, KvCommands.Put(list.Key, longer)));
                }
            }
        }

        TransactionOutcome outcome = await transaction.CommitAsync(_deadline.Remaining).ConfigureAwait(false);
        run.Transactions!.Count("IsolatedCommit", isNew: outcome.IsCommitted && record.IsAsked);
        run.Transactions.Count("IsolatedConflict", isNew: outcome.Reason == AbortReason.Conflict && record.IsAsked);
        return Conclude(record, outcome);
    }

    private async Task MoveMoneyAsync(Transaction transaction, TransactionRecord record)
    {
        List<((string Space, string Key) Account, long Money)> balances = [];
        foreach ((string Space, string Key) account in SpaceTransactions.Accounts)
        {
            balances.Add((account, MoneyIn(await ReadAsync(transaction, account).ConfigureAwait(false))));
        }

        record.Sum = balances.Sum(balance => balance.Money);
        var from = balances.MaxBy(balance => balance.Money);
        var to = random.Pick(balances.FindAll(balance => balance != from));
        int amount = 1 + random.Below(10);
        transaction.Add(Do(from.Account, KvCommands.Put(from.Account.Key, Bytes($"{from.Money - amount}"))));
        transaction.Add(Do(to.Account, KvCommands.Put(to.Account.Key, Bytes($"{to.Money + amount}"))));
    }

    private static async Task<string> ReadAsync(Transaction transaction, (string Space, string Key) key) =>
        TextIn(await transaction.ReadAsync(key.Space, Bytes(key.Key), KvQueries.Get(key.Key)).ConfigureAwait(false));

    /// <summary>Reads a list and perhaps appends to it by compare-and-set, without a transaction.</summary>
    private async Task<RecordedOutcome> AppendPlainlyAsync(TransactionRecord record)
    {
        (string space, string key) = random.Pick(SpaceTransactions.Lists);
        string read = await ReadAsync((space, key), []).ConfigureAwait(false);
        if (MayAppend(record, key, read) is not { } longer)
        {
            return RecordedOutcome.Ok;
        }

        record.IsAsked = true;
        byte[] command = read.Length == 0 ? KvCommands.CompareAbsentAndSet(key, longer) : KvCommands.CompareAndSet(key, Bytes(read), longer);
        Reply<ReadOnlyMemory<byte>> reply = await new SpaceClient(_process.Client, space).WriteAsync(Bytes(key), command, _deadline.Remaining).ConfigureAwait(false);
        return KvResult.OutcomeOf(reply.Result.Span) == KvOutcome.Stored ? RecordedOutcome.Ok : RecordedOutcome.Fail;
    }

    /// <summary>Records a read. Every second time it records an append too, and returns the longer list.</summary>
    private byte[]? MayAppend(TransactionRecord record, string key, string list)
    {
        record.Reads.Add((key, list));
        if (random.OneIn(2))
        {
            return null;
        }

        ulong element = run.NextOperationNumber();
        record.Appends.Add((key, element));
        return Bytes($"{list},{element}");
    }

    /// <summary>Reads a key, and adds the step that checks it at the commit.</summary>
    private async Task<string> ReadAsync((string Space, string Key) key, List<TransactionStep> steps, ReadLevel? snapshot = null)
    {
        byte[] query = KvQueries.Get(key.Key);
        ReadLevel level = snapshot ?? (random.OneIn(3) ? ReadLevel.Lease : ReadLevel.Strong);
        Reply<ReadOnlyMemory<byte>> reply = await new SpaceClient(_process.Client, key.Space).ReadAsync(Bytes(key.Key), query, level, _deadline.Remaining).ConfigureAwait(false);
        steps.Add(TransactionStep.Expect(key.Space, Bytes(key.Key), query, reply.Result.Span));
        string value = TextIn(reply.Result);
        if (level.IsSnapshot)
        {
            run.Transactions!.CompareAt(level.Moment, key.Key, value);
        }

        return value;
    }

    private async Task<RecordedOutcome> CommitAsync(TransactionRecord record, List<TransactionStep> steps) =>
        Conclude(record, await _transactions.ExecuteAsync(steps, _deadline.Remaining).ConfigureAwait(false));

    private RecordedOutcome Conclude(TransactionRecord record, TransactionOutcome outcome)
    {
        if (outcome.Fate == TransactionFate.Unknown && !record.IsOrphan)
        {
            _process.Watch(AskLaterAsync(record, outcome.Handle));
        }

        return OutcomeOf(outcome);
    }

    /// <summary>Asks about an unknown outcome until the groups answer, if only that they have forgotten it.</summary>
    private async Task AskLaterAsync(TransactionRecord record, TransactionHandle handle)
    {
        run.Transactions!.Count("OutcomeAskedLater");
        _doubtful.Add(record);
        await Task.Delay(AskAgainAfter + random.Exponential(AskAgainAfter), _process.Client.Options.Clock).ConfigureAwait(false);
        record.Outcome = OutcomeOf(await _transactions.AskAsync(handle, Timeout.InfiniteTimeSpan).ConfigureAwait(false));
        record.Ended = run.Events.Now;
        _doubtful.Remove(record);
    }

    private static RecordedOutcome OutcomeOf(TransactionOutcome outcome) =>
        outcome.IsCommitted ? RecordedOutcome.Ok : outcome.Fate == TransactionFate.Aborted ? RecordedOutcome.Fail : RecordedOutcome.Unknown;

    private static TransactionStep Do((string Space, string Key) key, byte[] command) => TransactionStep.Do(key.Space, Bytes(key.Key), command);

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string TextIn(ReadOnlyMemory<byte> answer) => Encoding.UTF8.GetString(KvResult.Read(answer.ToArray())!.Value.GetValueOrDefault().Span);

    private static long MoneyIn(string value) => value.Length == 0 ? 0 : long.Parse(value, CultureInfo.InvariantCulture);

    private void OnSending(PendingRequest request)
    {
        if (request.Session is { } session)
        {
            run.Transactions!.Sessions.Add(session.Id);
        }

        MayDie();
    }

    private void OnReceiving(RequestKind kind, ResponseOutcome outcome)
    {
        run.Transactions!.Count("ReadWaited", isNew: (kind, outcome) is (RequestKind.Read, ResponseOutcome.KeyLocked));
        run.Transactions.Count("WriteWaited", isNew: (kind, outcome) is (RequestKind.Command, ResponseOutcome.KeyLocked));
        MayDie();
    }

    private void End(RecordedOutcome outcome)
    {
        TransactionRecord ended = _current!;
        (ended.Outcome, ended.Ended) = (outcome, run.Events.Now);
        run.Trace?.Note($"-- {Name}: {ended}");
        _unknown += outcome == RecordedOutcome.Unknown ? 1 : 0;
        LastServed = outcome == RecordedOutcome.Ok ? run.Events.Now : LastServed;
        LastCommit = outcome == RecordedOutcome.Ok && ended.Tries.Count > 0 ? run.Events.Now : LastCommit;
        _current = null;
        run.After(random.Exponential(plan.ThinkTime), Begin);
    }

    /// <summary>Whatever it was at stays as it is. What its caller was told before is true all the same.</summary>
    private void MayDie()
    {
        if (!run.Clients.MayDie || _stepsToDeath == 0 || --_stepsToDeath > 0)
        {
            return;
        }

        _process.IsDead = true;
        run.Transactions!.Count("ClientDied");
        _doubtful.Clear();
        if (_current is { } last)
        {
            last.IsOrphan = true;
            End(last.IsAsked ? RecordedOutcome.Unknown : RecordedOutcome.Fail);
        }
    }
}
