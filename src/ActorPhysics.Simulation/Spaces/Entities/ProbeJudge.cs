using ActorPhysics.Checking;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>
/// The model of entities. The replayed feed says which handler runs took effect, and each must have seen the state of the one before. Replies, reads, watches,
/// timers, messages and answers are compared with that. It reads no log and no replica.
/// </summary>
internal sealed class ProbeJudge
{
    public const string Invariant = "EntityHistory";

    private readonly ProbeHistory _history;
    private readonly ProbeObservations _seen;

    // The states of each entity in order, with those inside transactions. The first is 0, as is each deletion.
    private readonly SortedDictionary<string, List<int>> _states = new(StringComparer.Ordinal);
    private readonly List<ProbeRun> _committed;
    private readonly ILookup<int, ProbeRun> _byOperation;

    // The answers and messages that have found their entity deleted.
    private readonly HashSet<object> _late;

    public ProbeJudge(ProbeHistory history, ProbeObservations seen)
    {
        (_history, _seen) = (history, seen);
        foreach ((string entity, List<int> states) in seen.Feed.States)
        {
            _states[entity] = [0, .. states.SelectMany(WithEarlierSteps)];
        }

        _committed = [.. _states.Values.SelectMany(states => states).Where(state => state != 0).Select(RunOf)];
        _byOperation = _committed.ToLookup(run => run.Operation);
        _late = [.. history.Runs.Values.Where(run => run.IsLate).Select(run => run.Cause)];
    }

    /// <summary>Each rule may rely on those before it.</summary>
    public (Symptom Symptom, string What)? FirstFault() =>
        _seen.Faults.Concat(_history.TornReads.Select(what => (Symptom.WrongRead, what)))
            .Concat(ChainFaults()).Concat(OperationFaults()).Concat(_states.Keys.SelectMany(TimerFaults))
            .Concat(_states.Keys.SelectMany(PeriodFaults)).Concat(MessageFaults()).Concat(AnswerFaults())
            .Concat(ReadFaults()).Concat(MomentFaults()).Concat(WatchFaults()).Cast<(Symptom, string)?>().FirstOrDefault();

    /// <summary>Checks strict serializability, with each entity as the list of its states. Needs a history without a <see cref="FirstFault"/>.</summary>
    public (Symptom Symptom, string What)? FindAnomaly(out string? undecided)
    {
        var lists = new TransactionHistoryBuilder();
        (int rows, int end) = (0, _history.Last);
        void Add(int began, int ended, IEnumerable<(string Entity, int Place, bool Appends)> steps)
        {
            lists.Begin(rows++, began, began);
            foreach ((string entity, int place, bool appends) in steps)
            {
                lists.ReadList(lists.Token(entity), [.. Enumerable.Range(1, place).Select(element => lists.Token(element))]);
                if (appends)
                {
                    lists.Append(lists.Token(entity), lists.Token(place + 1));
                }
            }

            lists.End(ObservedOutcome.Committed, Math.Min(ended, ++end));
        }

        foreach (ProbeOperation operation in _seen.Operations)
        {
            Add(operation.Began, operation.Ended, (operation.Reply is [] ? _byOperation[operation.Began] : operation.Reply.Select(RunOf)).SelectMany(StepOf));
        }

        foreach (ProbeRun delivery in _byOperation[0])
        {
            Add(delivery.Number, int.MaxValue, StepOf(delivery));
        }

        foreach (ProbeRead read in _seen.Reads.Where(read => read.State != 0))
        {
            Add(read.Began, read.Ended, [(read.Entity, PlaceOf(read.State), false)]);
        }

        foreach (ProbeRun last in _committed.Where(
            run => IsDeleted(run.Number) && !Replied().Any(each => each.Run.Deletes && each.Run.Parent == run.Number)))
        {
            Add(last.Number, int.MaxValue, [(last.Entity, PlaceOf(last.Number), true)]);
        }

        Add(++end, int.MaxValue, _states.Select(each => (each.Key, each.Value.Count - 1, false)));
        IsolationReport report = IsolationChecker.Check(lists.Build());
        undecided = report.Judge(IsolationLevel.StrictSerializable) == Verdict.Undecided ? $"whether entities are strictly serializable: {report.Undecided}" : null;
        return report.AnomaliesAt(IsolationLevel.StrictSerializable).FirstOrDefault() is { } anomaly ? (Symptom.NoLegalOrder, $"{anomaly.Type}: {anomaly.Draw(report.History)}") : null;
    }

    public void Count(Tally tally)
    {
        tally.Add("TimerFired", _committed.Count(run => run.Cause is ProbeTimer));
        tally.Add("MessageHandled", _committed.Count(run => run.Cause is ProbeMessage));
        tally.Add("AnswerHandled", _committed.Count(run => run.Cause is ProbeRequest));
        tally.Add("LateWorkRequeued", _committed.Count(run => _late.Contains(run.Cause)));
        tally.Add("PeriodMissed", (int)_seen.MissedPeriods.Values.Sum());
        tally.Add("Deletion", _committed.Count(run => IsDeleted(run.Number)));
    }

    private ProbeRun RunOf(int number) => _history.Runs[number];

    /// <summary>Negative if the run took no effect.</summary>
    private int PlaceOf(int state) => _states[RunOf(state).Entity].IndexOf(state);

    private bool IsDeleted(int state) => PlaceOf(state) is > 0 and var place && _states[RunOf(state).Entity] is var states && place + 1 < states.Count && states[place + 1] == 0;

    private bool SawOwnWrite(ProbeRun run) =>
        run is { Parent: not 0, Cause: ProbeCall call } && RunOf(run.Parent).Cause is ProbeCall earlier && earlier.Operation == call.Operation && earlier.Step < call.Step;

    private IEnumerable<int> WithEarlierSteps(int state) => state != 0 && SawOwnWrite(RunOf(state)) ? WithEarlierSteps(RunOf(state).Parent).Append(state) : [state];

    private IEnumerable<(ProbeOperation Operation, ProbeRun Run)> Replied() =>
        _seen.Operations.SelectMany(operation => operation.Reply.Select(run => (operation, RunOf(run))));

    /// <summary>An entity that was deleted has been absent more than once, so only <see cref="ReadFaults"/> judges a read of that.</summary>
    private IEnumerable<(string, int, bool)> StepOf(ProbeRun run) =>
        PlaceOf(run.Number) is > 0 and var place ? [(run.Entity, place - 1, true)]
        : SawOwnWrite(run) ? []
        : run.Parent != 0 ? [(run.Entity, PlaceOf(run.Parent), run.Deletes)]
        : _states[run.Entity].LastIndexOf(0) == 0 ? [(run.Entity, 0, false)]
        : [];

    private IEnumerable<(Symptom, string)> ChainFaults()
    {
        foreach (IGrouping<object, ProbeRun> twice in _committed.Where(run => run.Cause is not ProbeTimer)
            .GroupBy(run => run.Cause).Where(runs => runs.Skip(1).Any()))
        {
            yield return (Symptom.ExecutedTwice, $"{string.Join(" and ", twice)} took effect");
        }

        foreach (ProbeRun late in _committed.Where(run => run.IsLate))
        {
            yield return (Symptom.WrongResult, $"{late} has created its deleted entity again");
        }

        foreach ((int before, int state) in _states.Values.SelectMany(states => states.Zip(states.Skip(1))))
        {
            if (state != 0 && RunOf(state) is var run && (run.Parent != before || !run.Writes))
            {
                yield return run.Writes ? (Symptom.NoLegalOrder, $"{run} follows state {before} in the feed") : (Symptom.FalseRefusal, $"{run} threw, and took effect");
            }
        }
    }

    private IEnumerable<(Symptom, string)> OperationFaults()
    {
        foreach (IGrouping<int, ProbeRun> runs in _byOperation.Where(runs => runs.Key != 0))
        {
            if (_seen.Operations.Find(each => each.Began == runs.Key) is not { MayHaveTakenEffect: true } operation)
            {
                yield return (Symptom.FalseRefusal, $"{runs.First()} took effect, and its operation failed or was refused");
            }
            else if (runs.Count() != operation.Steps.Count(step => step.Action != ProbeAction.Read))
            {
                yield return (Symptom.HalfCommitted, $"of {operation}, only {string.Join(" and ", runs)} took effect");
            }
        }

        foreach ((ProbeOperation operation, ProbeRun run) in Replied())
        {
            if (run.Operation != operation.Began || (!operation.IsRefused && (run.Deletes ? !IsDeleted(run.Parent) : run.Writes && PlaceOf(run.Number) < 0)))
            {
                yield return (Symptom.PhantomAcknowledgement, $"{operation} was answered by {run}, which is not its effect in the feed");
            }
        }
    }

    private IEnumerable<(Symptom, string)> TimerFaults(string entity)
    {
        var timers = new SortedDictionary<string, PlannedTimer?>(StringComparer.Ordinal);
        foreach ((int before, int state) in _states[entity].Zip(_states[entity].Skip(1)))
        {
            if (state == 0)
            {
                if (!timers.ContainsKey(PlannedTimer.Expiry) && !_history.Runs.Values.Any(each => each.Deletes && each.Parent == before && MayCount(each)))
                {
                    yield return (Symptom.ExecutedTwice, $"'{entity}' was deleted in state {before}, by no call or expiry that may have taken effect there");
                }

                timers.Clear();
                continue;
            }

            ProbeRun run = RunOf(state);
            if (run.Cause is ProbeTimer fired)
            {
                PlannedTimer? timer = timers.GetValueOrDefault(fired.Name);
                if (timer?.Setter != fired.Setter)
                {
                    yield return (Symptom.ExecutedTwice, $"{run} took effect, and its timer had fired, or was cancelled or replaced");
                }
                else if (Earliness(run, timer) is { } early)
                {
                    yield return (Symptom.WrongResult, $"{run} is {early}");
                }

                // A firing by wrong clocks shifts the periods that follow it.
                timers[fired.Name] = timer?.Period is { } period
                    ? timer with { Due = run.ErrorOfAll == TimeSpan.Zero ? timer.Due + period : DateTimeOffset.UnixEpoch }
                    : null;
            }

            run.Timers.ForEach(each => timers[each.Name] = each.Timer);
        }

        foreach (PlannedTimer pending in timers.Values.OfType<PlannedTimer>())
        {
            yield return (Symptom.KeyLost, $"the timer of {RunOf(pending.Setter)} has not fired");
        }

        bool MayCount(ProbeRun run) =>
            _seen.Operations.Exists(each =>
                each.Began == run.Operation && (each.Reply is [] ? each.IsInDoubt : each.Reply[0] == run.Number));
    }

    /// <summary>Each period that was due when a timer fired and went on has either fired too, or is recorded as missed.</summary>
    private IEnumerable<(Symptom, string)> PeriodFaults(string entity)
    {
        long missed = _committed.Where(run => run.Entity == entity && run.Cause is ProbeTimer)
            .GroupBy(run => (ProbeTimer)run.Cause).Sum(firings => CountLeastMissed(firings.Key, [.. firings]));
        if (_seen.MissedPeriods.GetValueOrDefault(entity) is var recorded && recorded < missed)
        {
            yield return (Symptom.KeyLost, $"the timers of '{entity}' have missed {missed} periods, and {recorded} are recorded");
        }
    }

    private long CountLeastMissed(ProbeTimer cause, ProbeRun[] firings)
    {
        ProbeRun setter = RunOf(cause.Setter);
        int last = Array.FindLastIndex(firings, run => !run.Timers.Exists(each => each.Name == cause.Name));
        bool wereClocksRight = firings.Append(setter).All(run => run.ErrorOfAll == TimeSpan.Zero);
        return last >= 0 && wereClocksRight
            && setter.Timers.FindLast(each => each.Name == cause.Name).Timer is { Period: { } period } timer
            ? Math.Max(0, (long)((firings[last].Now - timer.Due) / period) - last)
            : 0;
    }

    /// <summary>While most clocks are ahead, whatever is due by them fires. A timer that wrong clocks set has no due time by true time.</summary>
    private string? Earliness(ProbeRun run, PlannedTimer timer)
    {
        if (run.ErrorOfAll > TimeSpan.Zero || RunOf(timer.Setter).ErrorOfAll != TimeSpan.Zero)
        {
            return null;
        }

        return run.ErrorOfAll == TimeSpan.Zero && run.Now < timer.Due ? $"{(timer.Due - run.Now).TotalMilliseconds} ms early"
            : run.LatestTrueTime < timer.Due ? $"{(timer.Due - run.LatestTrueTime).TotalMilliseconds} ms early by true time"
            : null;
    }

    private IEnumerable<(Symptom, string)> MessageFaults()
    {
        ILookup<(string, string), ProbeMessage> sent = _committed
            .SelectMany(run => run.Receivers.Select((receiver, index) => (Pair: (run.Entity, receiver), Message: new ProbeMessage(run.Number, index))))
            .ToLookup(each => each.Pair, each => each.Message);
        ILookup<(string, string), ProbeMessage> handled = _committed.Where(run => run.Cause is ProbeMessage)
            .ToLookup(run => (RunOf(((ProbeMessage)run.Cause).Sender).Entity, run.Entity), run => (ProbeMessage)run.Cause);

        // Only a letter that the operator has forced may leave its place.
        object[] forced = [.. _committed.Where(run => run.Number > _seen.FirstForcedAt).Select(run => run.Cause).Intersect(_late)];
        bool IsInOrder((string, string) pair) => sent[pair].Count() == handled[pair].Count()
            && sent[pair].Except(forced).SequenceEqual(handled[pair].Except(forced));

        foreach ((string, string) pair in sent.Concat(handled).Select(each => each.Key).Where(pair => !IsInOrder(pair)))
        {
            yield return (sent[pair].Except(handled[pair]).Any() ? Symptom.KeyLost : Symptom.NoLegalOrder,
                $"the pair {pair} sent [{string.Join(", ", sent[pair])}], and handled [{string.Join(", ", handled[pair])}]");
        }
    }

    private IEnumerable<(Symptom, string)> AnswerFaults()
    {
        (int Sender, string Key, string Answer)[] calls = [.. _seen.FormerServiceCalls, .. _seen.ServiceCalls];
        foreach ((int sender, string key, _) in _seen.ServiceCalls)
        {
            if (PlaceOf(sender) < 0 || _seen.ServiceCalls.Exists(other => (other.Sender == sender) != (other.Key == key)))
            {
                yield return (Symptom.UnfencedEffect, $"{RunOf(sender)} called the service under '{key}': it took no effect, or that is not its one own key");
            }

            foreach ((int former, string formerKey, _) in _seen.FormerServiceCalls)
            {
                if (formerKey == key ? !HaveOneRoot(RunOf(sender), RunOf(former)) : HaveOneCause(RunOf(sender), RunOf(former)))
                {
                    yield return (
                        Symptom.UnfencedEffect, $"{RunOf(sender)} called under '{key}', and {RunOf(former)} under '{formerKey}' before the restore");
                }
            }
        }

        foreach (ProbeRun run in _committed)
        {
            if (run.CallsService && !_committed.Exists(each => each.Entity == run.Entity && each.Cause.Equals(new ProbeRequest(run.Number))))
            {
                yield return (Symptom.KeyLost, $"{run} has no answer from the service");
            }

            if (run.Cause is ProbeRequest request && (PlaceOf(request.Sender) < 0 || !Array.Exists(calls, call => call.Sender == request.Sender && call.Answer == run.Answer)))
            {
                yield return (Symptom.WrongResult, $"{run} heard '{run.Answer}', which the service did not answer to a committed call");
            }
        }
    }

    /// <summary>Whether the two runs handled the same client's call, message, answer or single firing. They must then use the same key.</summary>
    private bool HaveOneCause(ProbeRun one, ProbeRun other) => one == other || (one.Cause.Equals(other.Cause) && one.Cause switch
    {
        ProbeCall => false,
        ProbeTimer timer => RunOf(timer.Setter).Timers.FindLast(each => each.Name == timer.Name).Timer?.Period is null,
        _ => true,
    });

    /// <summary>Whether the two runs descend from one run by the same steps. Only then may they use the same key.</summary>
    private bool HaveOneRoot(ProbeRun one, ProbeRun other) => one == other || (one.Entity == other.Entity && (one.Cause, other.Cause) switch
    {
        (ProbeTimer a, ProbeTimer b) => a.Name == b.Name && HaveOneRoot(RunOf(a.Setter), RunOf(b.Setter)),
        (ProbeMessage a, ProbeMessage b) => a.Index == b.Index && HaveOneRoot(RunOf(a.Sender), RunOf(b.Sender)),
        (ProbeRequest a, ProbeRequest b) => HaveOneRoot(RunOf(a.Sender), RunOf(b.Sender)),
        _ => false,
    });

    /// <summary>A read must fit a state that is no older than any client had seen before, and whose handler had run by its end.</summary>
    private IEnumerable<(Symptom, string)> ReadFaults()
    {
        ProbeRead[] reads =
        [
            .. _seen.Reads,
            .. Replied().Where(each => !SawOwnWrite(each.Run)).Select(each => new ProbeRead(each.Operation.Began, each.Operation.Ended, each.Run.Entity, each.Run.Parent)),
        ];
        (string Entity, int At, int Place)[] known =
        [
            .. reads.Where(read => read.State != 0).Select(read => (read.Entity, read.Ended, PlaceOf(read.State))),
            .. Replied().Select(each => (each.Run.Entity, each.Operation.Ended, each.Run.Deletes ? PlaceOf(each.Run.Parent) + 1 : PlaceOf(each.Run.Number))),
        ];
        foreach (ProbeRead read in reads)
        {
            int oldest = known.Where(each => each.At < read.Began && each.Entity == read.Entity).Select(each => each.Place).Append(0).Max();
            int[] possible = [.. _states[read.Entity].Skip(oldest).TakeWhile(state => state < read.Ended)];
            if (!Array.Exists(possible, state => read.State == (state != 0 && read.Color is { } color && RunOf(state).Color != color ? 0 : state)))
            {
                yield return (Symptom.StaleRead, $"{read} fits none of the states [{string.Join(' ', possible)}]");
            }
        }
    }

    private IEnumerable<(Symptom, string)> MomentFaults()
    {
        foreach (SortedDictionary<string, int> moment in _seen.Moments)
        {
            bool? Shows(ProbeRun run) => moment.TryGetValue(run.Entity, out int state)
                ? PlaceOf(state) >= PlaceOf(run.Number) : _states[run.Entity].LastIndexOf(0) == 0 ? false : null;
            if (moment.Values.Any(state => PlaceOf(state) < 0) || _byOperation.Any(runs => runs.Key != 0 && runs.Any(run => Shows(run) == true) && runs.Any(run => Shows(run) == false)))
            {
                yield return (Symptom.WrongRead, $"the list {string.Join(' ', moment)} of one moment shows an uncommitted state, or a part of a transaction");
            }
        }
    }

    /// <summary>A watch shows the end of the feed: at least the last state, and every one whose handler ran after the watch had begun to yield.</summary>
    private IEnumerable<(Symptom, string)> WatchFaults()
    {
        foreach (ProbeWatch watch in _seen.Watches)
        {
            foreach ((string entity, List<int> shown) in watch.States)
            {
                List<int> all = _seen.Feed.States[entity];
                if (!all.TakeLast(shown.Count).SequenceEqual(shown) || all.SkipLast(shown.Count).Any(state => state > watch.FirstAt) || (shown is [] && all is [.., not 0]))
                {
                    yield return (Symptom.WrongRead, $"a watch of '{entity}' showed [{string.Join(' ', shown)}] of [{string.Join(' ', all)}]");
                }
            }
        }
    }
}
