using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Backups;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Simulation.Spaces.Entities.Rewinds;

/// <summary>
/// Clients move money between purses, while an operator takes a backup, puts all purses back and releases them. Then a
/// new cluster is restored from that backup, and is put back to it too.
/// </summary>
internal sealed class RewindWorkload : EntityWorkload
{
    private const string Invariant = "Rewinds";
    private const int FirstPurses = 4;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly string[] Purses =
        [.. Enumerable.Range(0, FirstPurses + 2).Select(static place => $"p{place}")];

    private readonly RewindLedger _ledger = new();
    private readonly RewindOperator _operator;
    private readonly List<Evidence> _evidence = [];
    private readonly SortedSet<string> _erased = new(StringComparer.Ordinal);
    private Task<TakenBackup>? _rewind;
    private bool _hasGuests;
    private bool _isPutBack;

    public RewindWorkload(SpaceRun run, SeededRandom random)
        : base(run, random)
    {
        _operator = new RewindOperator(text => run.Trace?.Note(text));
        Effects = new EffectDeliverers()
            .AddService<Levy, int>(Levy.Destination, (charge, key, _) => Task.FromResult(Serve(charge, key)))
            .AddService<News>(Levy.Mail, (news, _, _) => MailAsync(news));
    }

    public override StateMachineRegistry Machines { get; } = StateMachineRegistry.WithBuiltIns()
        .AddEntity<Purse>(Purse.Name).AddEntity<Courier>(Courier.Name).AddEntity<Onlooker>(Onlooker.Name)
        .AddEntity<Guest>(Guest.Name);

    public override IServiceProvider? Services => null;

    public override EffectDeliverers Effects { get; }

    /// <summary>The faults last for long enough that a backup, a put-back and a release fall among them.</summary>
    public static SpacePlan Draw(ulong seed) =>
        EntitySwarm.Draw(seed, (run, random) => new RewindWorkload(run, random), stretch: 3);

    public override NodeOptions Configure(NodeOptions options)
    {
        options = base.Configure(options);
        return options with
        {
            Effects = options.Effects with { Policies = [new() { Name = Levy.Mail, AfterRewind = AfterRewind.Send }] },
        };
    }

    public override void Start()
    {
        base.Start();
        Spawn(Clients[0], _rewind = RewindAsync(Clients[0]));
    }

    public override Judgement Judge()
    {
        if (_evidence is [] && _rewind is { IsCompletedSuccessfully: true } && Unfinished is null
            && !Run.Directory.HasEvidence)
        {
            TakenBackup backup = _rewind.Result;
            using var cluster = new RestoredCluster(Run, backup, Random.Fork());
            Run.Trace?.Note($"== {backup} is restored onto {cluster.Nodes} nodes");
            string? stall = cluster.Serve(process => CompareAsync(Connect(process), backup));
            _evidence.AddRange(cluster.Evidence);
            Note(Symptom.Unanswered, stall is null ? null : $"after the restore, {stall}");
        }

        return new Judgement([.. _evidence]);
    }

    protected override async Task RoundAsync(EntityClient client)
    {
        if (_hasGuests && Random.OneIn(40))
        {
            string guest = Guest.IdOf(Random.Below(Guest.Count));
            await client.Get<Guest>(guest).AskAsync(new Forget()).ConfigureAwait(false);
            _erased.Add(guest);
            Tally.Add("Erased");
            return;
        }

        // The last purses mostly begin after the backup.
        int number = _ledger.Next();
        string[] ids = _ledger.Backup.Ended == 0 && !Random.OneIn(50) ? Purses[..FirstPurses] : Purses;
        var order = new Order(
            number, Random.Pick(Enum.GetValues<OrderKind>()), Random.Pick(Purses[..FirstPurses]), Random.Pick(ids),
            Random.Pick(ids), Random.Below(2500));
        bool isLater = _isPutBack;
        var placed = new PlacedOrder(order, number);
        _ledger.Orders.Add(placed);
        placed.IsAfterPutBack = await PlaceAsync(client, order).ConfigureAwait(false) != 0 || isLater;
        placed.Ended = _ledger.Next();
    }

    protected override async Task CheckAsync(EntityClient client)
    {
        await UntilAsync(client, () => _rewind!.IsCompleted).ConfigureAwait(false);
        PurseAudit[] purses = await AuditAsync(client).ConfigureAwait(false);
        Note(Symptom.ExecutedTwice, _ledger.FindFaultInBooks(purses, hasLaterOrders: true));
        Note(Symptom.ExecutedTwice, _ledger.FindChangedKey());
        foreach (string id in _erased)
        {
            GuestState? guest =
                await InsistAsync(client, () => client.States<GuestState>().GetAsync(id)).ConfigureAwait(false);
            Note(Symptom.WrongRead, guest is { HasSecret: true } ? $"the guest {id} has its secret after its erasure"
                : null);
        }
    }

    private static async Task<int> PlaceAsync(EntityClient client, Order order) => order.Kind != OrderKind.Swap
        ? await client.Get<Purse>(order.From).AskAsync(order).ConfigureAwait(false)
        : await client.TransactAsync(async transaction =>
        {
            int mark = await transaction.Get<Purse>(order.From).AskAsync(order).ConfigureAwait(false);
            await transaction.Get<Purse>(order.From).AskAsync(new Debit(order)).ConfigureAwait(false);
            await transaction.Get<Purse>(order.Via).AskAsync(new Credit(order, IsPassing: false)).ConfigureAwait(false);
            return mark;
        }).ConfigureAwait(false);

    private int Serve(Levy charge, string key)
    {
        _ledger.Charges.Add((charge, key, _ledger.Next()));
        return charge.Order;
    }

    private Task MailAsync(News news)
    {
        Tally.Add("MailAfterPutBack", news.Mark);
        return Task.CompletedTask;
    }

    private void Note(Symptom symptom, string? fault)
    {
        if (fault is not null)
        {
            _evidence.Add(new Evidence(symptom, Invariant, fault, Run.Events.Now.SinceBeginning));
        }
    }

    private async Task<T> InsistAsync<T>(EntityClient client, Func<Task<T>> attempt)
    {
        for (Task<T> task = attempt(); ; task = attempt())
        {
            await TryAsync(task).ConfigureAwait(false);
            if (task.IsCompletedSuccessfully)
            {
                return await task.ConfigureAwait(false);
            }

            await DelayAsync(client, Pause).ConfigureAwait(false);
        }
    }

    private ClientProcess StartProcess(string name, TimeSpan wallOffset = default)
    {
        var network = new ClientNetwork(Run.Cluster, Random) { ConfigGroup = SpaceRun.ConfigGroup, IsReliable = true };
        ClientPlan plan =
            Run.Plan.World.Clients with { MisdirectedPercent = 0, OperationDeadline = TimeSpan.FromSeconds(10) };
        return new ClientProcess(name, network, plan, Random.Fork(), wallOffset);
    }

    private async Task<TakenBackup> RewindAsync(EntityClient client)
    {
        TimeSpan phase = Run.Plan.World.FaultPhase;
        await DelayAsync(client, Random.Between(phase / 6, phase / 4)).ConfigureAwait(false);
        await EnrolGuestsAsync(client).ConfigureAwait(false);
        await DelayAsync(client, Random.Between(phase / 20, phase / 6)).ConfigureAwait(false);

        // By a clock behind those of all nodes, --delete-newer refuses no newer entity.
        ActorPhysicsClient desk = StartProcess("the operator", TimeSpan.FromMinutes(-1)).Client;
        TakenBackup backup = await InsistAsync(client, () => BackUpAsync(desk)).ConfigureAwait(false);
        string lines = RewindOperator.Export(backup.File).Replace("\"mark\":0", "\"mark\":1", StringComparison.Ordinal);

        await DelayAsync(client, Random.Between(TimeSpan.Zero, phase / 4)).ConfigureAwait(false);
        _ledger.ImportBegan = _ledger.Next();
        while (!await TryImportAsync(client, lines).ConfigureAwait(false))
        {
            await DelayAsync(client, Random.Exponential(Pause)).ConfigureAwait(false);
        }

        _isPutBack = true;

        await DelayAsync(client, Random.Between(TimeSpan.Zero, phase / 4)).ConfigureAwait(false);
        OnlookerState? onlooker = await InsistAsync(client, () => ReadOnlookerAsync(client)).ConfigureAwait(false);
        Note(Symptom.UnfencedEffect, _ledger.FindMarkedWork(onlooker));
        Tally.Add(
            "Waited", await InsistAsync(client, () => _operator.ReleaseAsync(desk, Random)).ConfigureAwait(false));
        return backup;
    }

    private static Task<OnlookerState?> ReadOnlookerAsync(EntityClient client) =>
        client.States<OnlookerState>().GetAsync(Onlooker.Outside);

    /// <summary>Each secret is confided once, so no late copy of that call can follow the erasure.</summary>
    private async Task EnrolGuestsAsync(EntityClient client)
    {
        for (int number = 0; number < Guest.Count; number++)
        {
            while (!await TryAsync(client.Get<Guest>(Guest.IdOf(number)).AskAsync(new Confide(), "once"))
                .ConfigureAwait(false))
            {
                await DelayAsync(client, Pause).ConfigureAwait(false);
            }
        }

        _hasGuests = true;
    }

    private async Task<TakenBackup> BackUpAsync(ActorPhysicsClient desk)
    {
        WorldTime at = Run.Events.Now;
        int began = _ledger.Next();
        using var file = new MemoryStream();
        await new BackupClient(desk) { RequiresComplete = false }.WriteAsync(file).ConfigureAwait(false);
        _ledger.Backup = (began, _ledger.Next());
        return new TakenBackup(at, Run.Events.Now, file.ToArray());
    }

    private async Task<bool> TryImportAsync(EntityClient client, string lines)
    {
        ClientProcess process = StartProcess($"import {_ledger.Next()}");
        Task<bool> import = _operator.ImportAsync(process.Client, lines);
        Spawn(client, import);
        Task kill = Random.OneIn(2) ? import : DelayAsync(client, Random.Exponential(4 * Pause));
        await Task.WhenAny(import, kill).ConfigureAwait(false);
        process.IsDead = true;
        Tally.Add(import.IsCompleted ? "ImportEnded" : "ImportKilled");
        return import.IsCompleted && await import.ConfigureAwait(false);
    }

    private async Task CompareAsync(EntityClient client, TakenBackup backup)
    {
        PurseAudit[] restored = await ReleaseAndAuditAsync(client, since: _ledger.Next()).ConfigureAwait(false);
        Note(Symptom.ExecutedTwice, _ledger.FindFaultInBooks(restored, hasLaterOrders: false));
        OnlookerState? before = await InsistAsync(client, () => ReadOnlookerAsync(client)).ConfigureAwait(false);

        int since = _ledger.Next();
        while (!await _operator.ImportAsync(TestAccess.ConnectionOf(client), RewindOperator.Export(backup.File))
            .ConfigureAwait(false))
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }

        PurseAudit[] putBack = await ReleaseAndAuditAsync(client, since).ConfigureAwait(false);
        Note(Symptom.StatesDiverged, RewindLedger.FindDifference(restored, putBack));
        Note(Symptom.ExecutedTwice, _ledger.FindChangedKey());
        OnlookerState? after = await InsistAsync(client, () => ReadOnlookerAsync(client)).ConfigureAwait(false);
        bool isRepeated = after?.TimesByOrder.Values.Sum() != before?.TimesByOrder.Values.Sum();
        Note(Symptom.ExecutedTwice, isRepeated ? "the onlooker has handled a released message that it had got before"
            : null);
        Tally.Add("Compared");
    }

    private async Task<PurseAudit[]> ReleaseAndAuditAsync(EntityClient client, int since)
    {
        await DelayAsync(client, Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(4))).ConfigureAwait(false);
        Note(Symptom.UnfencedEffect, _ledger.FindCallSince(since));
        await InsistAsync(client, () => _operator.ReleaseAsync(TestAccess.ConnectionOf(client), Random))
            .ConfigureAwait(false);
        return await AuditAsync(client).ConfigureAwait(false);
    }

    /// <summary>
    /// Shards are read one by one, so it takes several equal readings without work to show that all has ended.
    /// </summary>
    private async Task<PurseAudit[]> AuditAsync(EntityClient client)
    {
        PurseAudit[] purses = [];
        for (int equal = 0; equal < 3;)
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
            PurseAudit[] former = purses;
            purses = await InsistAsync(client, () => IsIdleAsync(client)).ConfigureAwait(false)
                ? await InsistAsync(client, () => Task.WhenAll(
                    Purses.Select(id => client.Get<Purse>(id).AskAsync(new Audit())))).ConfigureAwait(false)
                : [];
            bool isSame = former.Select(RewindLedger.TextOf).SequenceEqual(purses.Select(RewindLedger.TextOf));
            equal = purses is not [] && isSame ? equal + 1 : 0;
        }

        return purses;
    }

    private static async Task<bool> IsIdleAsync(EntityClient client)
    {
        long timers = await TestAccess.CountTimersAsync(client).ConfigureAwait(false);
        IEnumerable<OutboxPage> pages =
            (await OutboxClient.ReadAllAsync(TestAccess.ConnectionOf(client), most: 0).ConfigureAwait(false)).Values;
        return timers == 0 && pages.All(static page => page.PendingCount == 0);
    }
}
