using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Backups;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Calls, finds and watches <see cref="Probe"/> entities, and audits them in the end. Some seeds also audit a cluster that starts from a backup.</summary>
internal sealed class ProbeWorkload : EntityWorkload
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan OperatorPause = TimeSpan.FromSeconds(1);
    private static readonly DeadLetterFilter Late = new() { Reason = "was deleted or has expired" };

    private readonly ProbeHistory _history;
    private ProbeObservations _seen;
    private Task<(TakenBackup File, int Began, int Ended)>? _backup;
    private bool _isAuditing;

    // Of the restored cluster; null until its operator first acts.
    private int? _callsBeforeRelease;
    private (int At, (Symptom, string)? Fault) _judged;

    public ProbeWorkload(SpaceRun run, SeededRandom random)
        : base(run, random)
    {
        _history = new ProbeHistory(random.Fork(), run.Trace)
        {
            LatestTrueTime = () => LatestTrueTimeAt(run.Events.Now),
            IsErrorOfAll = error => WrongClocks.IsErrorOfAll(run.Plan.World, error),
        };
        _seen = new ProbeObservations(new ProbeWatch(_history.Ids));
        Effects = new EffectDeliverers().AddService<ProbeRequest, int>(ProbeRequest.Destination, (request, key, _) => Task.FromResult(Serve(request, key)));
    }

    public override StateMachineRegistry Machines { get; } = StateMachineRegistry.WithBuiltIns().AddEntity<Probe>(Probe.Name);

    public override StateMachineRegistry NextMachines => field ??= AsNextBuild(StateMachineRegistry.WithBuiltIns().AddEntity<NextProbe>(Probe.Name));

    public override IServiceProvider Services => _history;

    public override EffectDeliverers Effects { get; }

    public override (Symptom Symptom, string What)? Unfinished => base.Unfinished ?? (Fault is var (_, what) ? (Symptom.Unanswered, what) : null);

    /// <summary>While deliveries or watches are under way, it may be only what is missing so far.</summary>
    private (Symptom Symptom, string What)? Fault =>
        (_judged = _judged.At == _history.Last ? _judged : (_history.Last, new ProbeJudge(_history, _seen).FirstFault())).Fault;

    public override void Start()
    {
        base.Start();
        new NodeCallers(Run, _history, _seen, Tally, task => Spawn(Clients[0], task)).Start();
        TimeSpan phase = Run.Plan.World.FaultPhase;
        if (Random.OneIn(2))
        {
            var watch = new ProbeWatch(Random.OneIn(2) ? _history.Ids : [Random.Pick(_history.Ids)]);
            _seen.Watches.Add(watch);
            Run.After(Random.Between(TimeSpan.Zero, phase), () => Spawn(Clients[1], WatchAsync(Clients[1], watch)));
        }

        // The backup of a Byzantine group is not simulated.
        if (Random.OneIn(4) && !Run.Plan.HasByzantineGroup)
        {
            Spawn(Clients[0], _backup = BackUpAsync(Random.Between(phase / 2, phase)));
        }
    }

    public override Judgement Judge()
    {
        Judgement judgement = JudgeAt(Run.Events.Now, "");
        return _backup is { IsCompletedSuccessfully: true } && !Run.Directory.HasEvidence && judgement is { Evidence.Count: 0, Undecided: null }
            ? Restore(_backup.Result.File, _backup.Result.Began, _backup.Result.Ended)
            : judgement;
    }

    protected override Task RoundAsync(EntityClient client) => Random.Below(20) switch
    {
        < 9 => OperateAsync(client, [DrawStep(ProbeAction.Write)], isTransaction: false, hasKey: Random.OneIn(4)),
        < 12 => OperateAsync(client, [DrawStep(ProbeAction.Read)], isTransaction: false, hasKey: false),
        < 16 => OperateAsync(
            client, [.. Enumerable.Range(0, Random.Between(2, 3)).Select(_ => DrawStep(Random.OneIn(2) ? ProbeAction.Read : ProbeAction.Write))], isTransaction: true, hasKey: Random.OneIn(4)),
        16 => OperateAsync(client, [(_history.Ids[0], ProbeAction.Delete)], isTransaction: false, hasKey: false),
        17 => GetAsync(client, Random.Pick(_history.Ids)),
        18 => LookUpAsync(client, Random.Below(Probe.Colors), asOfOneMoment: false),
        _ => LookUpAsync(client, color: null, asOfOneMoment: Random.OneIn(2)),
    };

    /// <summary>The marks follow everything that was acknowledged, so a feed that has reached them has shown all of that.</summary>
    protected override async Task CheckAsync(EntityClient client)
    {
        await UntilAsync(client, () => _backup is not { IsCompleted: false }).ConfigureAwait(false);
        await Task.WhenAll(_history.Ids.Select(id => MarkAsync(client, id))).ConfigureAwait(false);
        await InsistAsync(client, () => LookUpAsync(client, Random.Below(Probe.Colors), asOfOneMoment: false)).ConfigureAwait(false);
        (_seen.Feed.Token, _isAuditing) = (FeedOffset.Start.ToString(), true);
        Spawn(client, WatchAsync(client, _seen.Feed));
        while (Fault is not null)
        {
            await TryAsync(SettleLettersAsync(client)).ConfigureAwait(false);
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }
    }

    private static async Task<string> SendAsync(EntityClient client, ProbeOperation operation, int request)
    {
        string? key = operation.HasKey ? $"{operation.Began}" : null;
        ProbeCall[] calls = [.. operation.Steps.Select((step, index) => new ProbeCall(request, index, step.Action))];
        return operation.IsTransaction
            ? await client.TransactAsync(key, calls[0], RunStepsAsync).ConfigureAwait(false)
            : $"{await client.Get<Probe>(operation.Steps[0].Entity).AskAsync(calls[0], key).ConfigureAwait(false)}";

        async Task<string> RunStepsAsync(EntityTransaction transaction)
        {
            string runs = "";
            try
            {
                foreach (ProbeCall call in calls)
                {
                    runs += $"{await transaction.Get<Probe>(operation.Steps[call.Step].Entity).AskAsync(call).ConfigureAwait(false)} ";
                }

                return runs.TrimEnd();
            }
            catch (RefusedException refusal)
            {
                throw new RefusedException(runs + refusal.Message);
            }
        }
    }

    private (string, ProbeAction) DrawStep(ProbeAction action) => (Random.Pick(_history.Ids), action);

    private int Serve(ProbeRequest request, string key)
    {
        bool refuses = request.Sender % 5 == 0;
        _history.Next();
        _seen.ServiceCalls.Add((request.Sender, key, refuses ? "no" : $"{-request.Sender}"));
        return refuses ? throw new RefusedException("no") : -request.Sender;
    }

    private async Task InsistAsync(EntityClient client, Func<Task> attempt)
    {
        while (!await TryAsync(attempt()).ConfigureAwait(false))
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }
    }

    private Task MarkAsync(EntityClient client, string id) =>
        InsistAsync(client, () => OperateAsync(client, [(id, ProbeAction.Mark)], isTransaction: false, hasKey: false));

    /// <summary>The operator counts the missed periods, and gives a deleted entity a state so that it can take its letters.</summary>
    private async Task SettleLettersAsync(EntityClient client)
    {
        DeadEffect[] letters = await DeadLetterListing.ReadAsync(client).ConfigureAwait(false);
        foreach (string id in _history.Ids)
        {
            long listed = letters.Where(letter => letter.IsFor(Probe.Name, id)).Sum(letter => letter.CountPeriods());
            _seen.MissedPeriods[id] = Math.Max(listed, _seen.MissedPeriods.GetValueOrDefault(id));
        }

        _history.Next();
        if (!letters.Any(Late.Matches))
        {
            return;
        }

        await MarkAsync(client, _history.Ids[0]).ConfigureAwait(false);
        ActorPhysicsClient connection = TestAccess.ConnectionOf(client);
        foreach (GroupId group in (await OutboxClient.ReadAllAsync(connection, most: 0).ConfigureAwait(false)).Keys)
        {
            var outbox = new OutboxClient(connection, group);
            if (await outbox.RequeueMatchingAsync(Late).ConfigureAwait(false) is { Requeued: 0, InDoubt: > 0 })
            {
                _seen.FirstForcedAt = Math.Min(_seen.FirstForcedAt, _history.Next());
                await outbox.RequeueMatchingAsync(Late, force: true).ConfigureAwait(false);
                Tally.Add("OvertakenLetterForced");
            }
        }
    }

    private async Task OperateAsync(EntityClient client, (string, ProbeAction)[] steps, bool isTransaction, bool hasKey)
    {
        var operation = new ProbeOperation(_history.Next(), steps, isTransaction, hasKey);
        _seen.Operations.Add(operation);
        Task first = AttemptAsync(client, operation);
        if (hasKey)
        {
            await DelayAsync(client, Random.OneIn(2) ? TimeSpan.Zero : Random.Exponential(Pause)).ConfigureAwait(false);
            await TryAsync(AttemptAsync(Random.Pick(Clients), operation)).ConfigureAwait(false);
        }

        await first.ConfigureAwait(false);
        if (hasKey && operation.Reply.Length > 0 && Random.OneIn(3))
        {
            await ReuseKeyAsync(client, operation).ConfigureAwait(false);
        }
    }

    private async Task AttemptAsync(EntityClient client, ProbeOperation operation)
    {
        try
        {
            Record(operation, await SendAsync(client, operation, operation.Began).ConfigureAwait(false), isRefused: false);
        }
        catch (RefusedException refusal)
        {
            Record(operation, refusal.Message, isRefused: true);
        }
        catch (EntityException failure) when (failure.Failure == EntityFailure.HandlerFailed)
        {
            Run.Trace?.Note($"{operation} fails: {failure.Message}");
            Tally.Add("HandlerFailed");
        }
        catch (RequestException failure)
        {
            Run.Trace?.Note($"{operation} ends with {failure.GetType().Name}");
            operation.IsInDoubt |= failure.MayHaveTakenEffect;
            Tally.Add("CallInDoubt", failure.MayHaveTakenEffect ? 1 : 0);
            throw;
        }
    }

    private void Record(ProbeOperation operation, string reply, bool isRefused)
    {
        Run.Trace?.Note($"{operation} is {(isRefused ? "refused" : "answered")} by {reply}");
        int[] runs = Array.ConvertAll(reply.Split(' '), number => int.Parse(number, provider: null));
        Tally.Add(operation.Reply.Length > 0 ? "KeyRepeated" : isRefused ? "CallRefused" : operation.IsTransaction ? "TransactionCommitted" : "CallAnswered");
        if (operation.Reply.Length == 0)
        {
            (operation.Reply, operation.IsRefused, operation.Ended) = (runs, isRefused, _history.Next());
        }
        else if (!runs.SequenceEqual(operation.Reply) || isRefused != operation.IsRefused)
        {
            _seen.Faults.Add((Symptom.ExecutedTwice, $"{operation} got the reply {string.Join(' ', operation.Reply)}, and then {reply} under the same key"));
        }
    }

    private async Task ReuseKeyAsync(EntityClient client, ProbeOperation operation)
    {
        try
        {
            await SendAsync(client, operation, request: _history.Next()).ConfigureAwait(false);
            _seen.Faults.Add((Symptom.ExecutedTwice, $"another request was answered under the key of {operation}"));
        }
        catch (RequestException failure) when (failure is EntityException or RefusedException)
        {
            Tally.Add("KeyReused");
            if (failure is not EntityException { Failure: EntityFailure.KeyReused })
            {
                _seen.Faults.Add((Symptom.ExecutedTwice, $"another request under the key of {operation} got: {failure.Message}"));
            }
        }
    }

    private async Task GetAsync(EntityClient client, string id)
    {
        int began = _history.Next();
        ProbeState? state = await client.States<ProbeState>().GetAsync(id).ConfigureAwait(false);
        _seen.Reads.Add(new ProbeRead(began, _history.Next(), id, state?.Writer ?? 0));
    }

    private async Task LookUpAsync(EntityClient client, int? color, bool asOfOneMoment)
    {
        (int began, int limit, EntityStates<ProbeState> states) = (_history.Next(), Random.Between(1, 4), client.States<ProbeState>());
        var found = new SortedDictionary<string, int>(StringComparer.Ordinal);
        try
        {
            for (string? next = ""; next is not null;)
            {
                (IReadOnlyDictionary<string, ProbeState> items, next) =
                    await (color is null ? states.ListAsync("", next, limit, asOfOneMoment) : states.FindAsync(state => state.Color, color, next, limit)).ConfigureAwait(false);
                foreach ((string id, ProbeState state) in items)
                {
                    // This throws if two pages overlap.
                    found.Add(id, state.Writer);
                }
            }
        }
        catch (EntityException lost) when (asOfOneMoment && lost.Failure == EntityFailure.Cliff)
        {
            Tally.Add("MomentLost");
            return;
        }

        Tally.Add(asOfOneMoment ? "ListAtOneMoment" : "Lookup");
        if (asOfOneMoment)
        {
            _seen.Moments.Add(found);
        }
        else
        {
            _seen.Reads.AddRange(_history.Ids.Select(id => new ProbeRead(began, _history.Next(), id, found.GetValueOrDefault(id), color)));
        }
    }

    /// <summary>Never ends. Under faults it stops now and then, and resumes from its token.</summary>
    private async Task WatchAsync(EntityClient client, ProbeWatch watch)
    {
        while (true)
        {
            await TryAsync(FollowAsync(client.States<ProbeState>())).ConfigureAwait(false);
            await DelayAsync(client, Random.Exponential(Pause)).ConfigureAwait(false);
        }

        async Task FollowAsync(EntityStates<ProbeState> states)
        {
            IAsyncEnumerable<EntityChange<ProbeState>> changes = watch.States.Count == 1 ? states.WatchAsync(watch.States.Keys.Single(), watch.Token) : states.WatchAllAsync("", watch.Token);
            await foreach (EntityChange<ProbeState> change in changes.ConfigureAwait(false))
            {
                watch.States[change.Id].Add(change.State?.Writer ?? 0);
                (watch.Token, watch.FirstAt) = (change.Token, Math.Min(watch.FirstAt, _history.Next()));
                if (Run.MayBegin && Random.OneIn(5))
                {
                    Tally.Add("WatchResumed");
                    return;
                }
            }
        }
    }

    private async Task<(TakenBackup, int, int)> BackUpAsync(TimeSpan delay)
    {
        var network = new ClientNetwork(Run.Cluster, Random) { ConfigGroup = SpaceRun.ConfigGroup, IsReliable = true };
        var process = new ClientProcess("the backup operator", network, Run.Plan.World.Clients with { MisdirectedPercent = 0 }, Random.Fork());
        for (; ; delay = Pause)
        {
            await DelayAsync(Clients[0], delay).ConfigureAwait(false);
            (WorldTime at, int began) = (Run.Events.Now, _history.Next());
            using var file = new MemoryStream();
            if (await TryAsync(
                new BackupClient(process.Client) { RequiresComplete = false }.WriteAsync(file)).ConfigureAwait(false))
            {
                return (new TakenBackup(at, Run.Events.Now, file.ToArray()), began, _history.Next());
            }
        }
    }

    /// <summary>The restored cluster has what was acknowledged before the backup, and nothing that began after it. What overlaps it is in doubt.</summary>
    private Judgement Restore(TakenBackup backup, int began, int ended)
    {
        ProbeObservations before = _seen;
        (_seen, _isAuditing) = (new ProbeObservations(new ProbeWatch(_history.Ids)), false);
        _seen.Operations.AddRange(before.Operations.Where(each => each.Began < ended)
            .Select(each => each.Ended < began ? each : each with { Ended = int.MaxValue, Reply = [], IsRefused = false, IsInDoubt = each.MayHaveTakenEffect }));
        _seen.Reads.AddRange(before.Reads.Where(read => read.Ended < began));
        _seen.FormerServiceCalls.AddRange(before.ServiceCalls);
        _callsBeforeRelease = null;

        using var cluster = new RestoredCluster(Run, backup, Random.Fork());
        Run.Trace?.Note($"== {backup} is restored onto {cluster.Nodes} nodes");
        Tally.Add("Restored");
        _history.LatestTrueTime = () => LatestTrueTimeAt(cluster.Now);
        string? stall = cluster.Serve(async process =>
        {
            EntityClient client = Connect(process);
            if (_seen.Operations.FindLast(each => each is { HasKey: true, Reply.Length: > 0 }) is { } keyed)
            {
                await InsistAsync(client, () => AttemptAsync(client, keyed)).ConfigureAwait(false);
            }

            Task check = CheckAsync(client);
            Spawn(client, check);
            await ReleaseHeldCallsAsync(client, until: check).ConfigureAwait(false);
        });
        string where = $"after the restore of {backup}, ";
        Judgement judgement = JudgeAt(cluster.Now, where);
        Evidence[] stalled = stall is null ? [] : [new Evidence(Symptom.Unanswered, InvariantNames.Liveness, where + stall, cluster.Now.SinceBeginning)];
        string early = $"{where}{_callsBeforeRelease} calls went out before the operator released them";
        Evidence[] unreleased = _callsBeforeRelease > 0
            ? [new Evidence(Symptom.UnfencedEffect, InvariantNames.ExternalizationOnce, early, cluster.Now.SinceBeginning)]
            : [];
        return new Judgement([.. cluster.Evidence, .. judgement.Evidence, .. stalled, .. unreleased], judgement.Undecided);
    }

    private async Task ReleaseHeldCallsAsync(EntityClient client, Task until)
    {
        ActorPhysicsClient connection = TestAccess.ConnectionOf(client);
        while (!until.IsCompleted)
        {
            await DelayAsync(client, OperatorPause).ConfigureAwait(false);
            _callsBeforeRelease ??= _seen.ServiceCalls.Count;
            await TryAsync(new RewindClient(connection).ReleaseAllAsync()).ConfigureAwait(false);
        }
    }

    /// <summary>Clocks are read in whole milliseconds, and a node that follows its peers rounds twice.</summary>
    private DateTimeOffset LatestTrueTimeAt(WorldTime now) =>
        SimulatedClock.TrueTimeAt(now) + WrongClocks.MostLeadIn(Run.Plan.World) + TimeSpan.FromMilliseconds(3);

    private Judgement JudgeAt(WorldTime now, string where)
    {
        if (!_isAuditing)
        {
            return new Judgement([]);
        }

        var judge = new ProbeJudge(_history, _seen);
        string? undecided = null;
        (Symptom Symptom, string What)? fault = judge.FirstFault() ?? judge.FindAnomaly(out undecided);
        judge.Count(Tally);
        return new Judgement(fault is var (symptom, what) ? [new Evidence(symptom, ProbeJudge.Invariant, where + what, now.SinceBeginning)] : [], undecided);
    }
}
