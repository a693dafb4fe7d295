using System.Collections.Immutable;
using System.Text.Json;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Bft;

/// <summary>One seed of a Byzantine group with faulty members, crashes and partitions. Then the network heals, and every client must be served while the lies go on.</summary>
internal sealed class BftRun
{
    public static readonly TimeSpan ClockSpread = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan HealingTime = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private readonly SortedDictionary<string, int> _faults = new(StringComparer.Ordinal);
    private readonly SimulatedClock _clock;
    private readonly BftClient[] _clients;
    private readonly BftOperator? _operator;

    // While set, commit votes reach this member alone, and no certified block travels. That leaves locks for a view change to carry.
    private NodeId? _soleCommitter;
    private RivalLocks? _rivalLocks;

    private BftRun(ulong seed, int? faulty)
    {
        Random = new SeededRandom(seed);
        _clock = new SimulatedClock(Events, TimeSpan.Zero, partsPerMillion: 0);
        int members = faulty is null && Random.OneIn(8) ? Random.Pick([5, 7]) : BftGroup.MinMembers;
        Group = new BftGroup(new GroupId(1), default, [.. Enumerable.Range(1, members).Select(node => new NodeId((ulong)node))], new SimulatedKeys(members));
        Options = new BftOptions { TimeoutTicks = 6, BatchBytes = Random.Pick([200, 4000]), CheckpointBytes = Random.Pick([1000, 2500, 100_000]), ChunkBytes = Random.Pick([200, 4000]) };
        Weather = new DiskWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(Random.Pick([1, 15])), TimeSpan.FromMilliseconds(Random.Pick([2, 30])));
        bool forgets = faulty is null && Random.OneIn(4);
        Sites = DrawSites(faulty ?? Group.Faults, mayLoseDisks: faulty is null && !forgets, needsTwins: forgets && Random.OneIn(2));
        var links = new NetworkWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(Random.Pick([1, 15])), Random.Pick([0, 30_000]), 0, Reorders: Random.OneIn(2), Encodes: true);
        Network = new SimulatedNetwork(Events, links, Random, Sites.Length, carry: null, deliver: static (_, _, _) => { });
        Judge = new BftJudge(this, faulty ?? Group.Faults);
        _clients = [.. Enumerable.Range(0, Random.Between(2, 3)).Select(number => new BftClient(this, number))];
        BftSite? tended = forgets ? Random.Pick(Array.FindAll(Sites, site => !site.IsFaulty)) : Array.Find(Sites, site => site is { IsFaulty: true, Liar: null });
        _operator = tended is null ? null : new BftOperator(this, tended);
    }

    public EventQueue Events { get; } = new();

    public SeededRandom Random { get; }

    public BftGroup Group { get; }

    public BftOptions Options { get; }

    public DiskWeather Weather { get; }

    public SimulatedNetwork Network { get; }

    /// <summary>One for each member, then the twins.</summary>
    public BftSite[] Sites { get; }

    public BftJudge Judge { get; }

    /// <summary>The liars follow the protocol, and the second twins are cut off. A key change needs a quorum without the member that lost its storage.</summary>
    public bool IsTruce { get; private set; }

    public LogTime WallTime => _clock.WallTime;

    /// <summary>A client signed it long before the run.</summary>
    public SignedRequest AncientRequest => Group.SignRequest(SimulatedKeys.Client, new LogTime(1), default, SimulatedKeys.SignerOf(SimulatedKeys.Client));

    private bool IsClean => Judge.Evidence.Count == 0;

    /// <param name="faulty">How many of four members lie; null for as many as a group of four to seven tolerates.</param>
    public static SimulationResult Execute(ulong seed, int? faulty = null)
    {
        var run = new BftRun(seed, faulty);
        run.Disturb();
        run.Heal(mustProgress: !(faulty > run.Group.Faults));
        run.Judge.Conclude();
        return new SimulationResult
        {
            Plan = Swarm.Draw(seed),
            TraceHash = run.Judge.Hash,
            Diagnosis = Diagnosis.Of(run.Judge.Evidence),
            SimulatedTime = run.Events.Now.SinceBeginning,
            Marks = new CoverageMarks(),
            History = new ClientHistory([]),
            Counts = new SimulationCounts(
                run.Events.Happened, run.Judge.Messages, run.Network.Dropped, MessagesDuplicated: 0, run.Judge.Committed, Elections: (int)run.Sites.Max(site => site.DurableView) - 1,
                run._clients.Sum(client => client.Completed), Failed: 0, Unknown: 0, run._faults.ToImmutableSortedDictionary(StringComparer.Ordinal)),
        };
    }

    public void After(TimeSpan delay, Action happen) => Events.Plan(Events.Now + delay, happen);

    public void Count(string fault) => _faults[fault] = _faults.GetValueOrDefault(fault) + 1;

    public bool Suppresses(BftMessage message, NodeId to) =>
        (!Network.IsHealed && _rivalLocks?.Drops(message, to) == true)
        || (_soleCommitter is { } sole && to != sole && message is BftMessage.Blocks or BftMessage.Votes { Items: [{ Statement.Kind: StatementKind.Commit }] });

    public void Carry(BftSite from, NodeId peer, byte[] message)
    {
        foreach (BftSite to in Sites)
        {
            if (to.Node == peer && (IsTruce ? Math.Max(from.Index, to.Index) < Group.Members.Length : from.Side == to.Side || !(from.IsTwin || to.IsTwin)))
            {
                Network.Post(from.Index, to.Index, TimeSpan.Zero, () => to.Process?.Receive(from.Node, message));
            }
        }
    }

    public void Restart(BftSite site, Action? whileDown = null)
    {
        site.Process?.Kill();
        whileDown?.Invoke();
        After(Random.Exponential(2 * Poll), () => Start(site));
    }

    private BftSite[] DrawSites(int faulty, bool mayLoseDisks, bool needsTwins)
    {
        // The leaders of the first views get to do the most harm.
        NodeId[] bad = [.. Group.Members.OrderBy(member => Random.Below(4 * (int)member.Value)).Take(faulty)];
        Lies[] drawn = faulty == 0 || (mayLoseDisks && Random.OneIn(12)) ? [] : [.. Enum.GetValues<Lies>().Skip(1).Where(lie => Random.Below(5) < 2 || (needsTwins && lie == Lies.Twins)).DefaultIfEmpty(Lies.Twins)];
        Array.ForEach(drawn, lie => Count(JsonNamingPolicy.KebabCaseLower.ConvertName(lie.ToString())));
        Lies lies = drawn.Aggregate(Lies.None, (all, lie) => all | lie);
        BftSite[] sites = [.. Group.Members.Concat(lies.HasFlag(Lies.Twins) ? bad : []).Select((node, index) => new BftSite(index, node, bad.Contains(node)))];
        foreach (BftSite site in sites)
        {
            site.Liar = site.IsFaulty && lies != Lies.None ? new Liar(this, site, lies) : null;
            site.IsTwin = site.IsFaulty && lies.HasFlag(Lies.Twins);
            site.Side = site.IsTwin ? site.Index >= Group.Members.Length : Random.OneIn(2);
        }

        return sites;
    }

    private void Disturb()
    {
        Array.ForEach(Sites, Start);
        Array.ForEach(_clients, client => client.Next());
        (string Name, Action<BftSite> Inject)[] kinds = [.. FaultKinds().Where((_, index) => index == 0 || !Random.OneIn(3))];
        for (int faults = Random.Between(1, 10); faults > 0; faults--)
        {
            (string name, Action<BftSite> inject) = Random.Pick(kinds);
            Count(name);
            After(Random.Between(TimeSpan.Zero, FaultTime), () => inject(Random.Pick(Sites)));
        }

        if (_operator is { Site.IsFaulty: false } && Random.OneIn(2))
        {
            Count("wipe-in-split");
            After(Random.Between(FaultTime / 8, FaultTime), () => WipeInSplit(_operator));
        }

        if (Random.OneIn(4))
        {
            // Cut off until the healing, it falls behind the checkpoints.
            Count("long-partition");
            Array.ForEach(LinksOf(Random.Pick(Sites)), link => Network.Cut(link.From, link.To));
        }

        bool hasRivalLocks = Random.OneIn(4);
        if (hasRivalLocks)
        {
            Count("rival-locks");
            After(Random.Between(TimeSpan.Zero, FaultTime), () => _rivalLocks = new RivalLocks(Group, Random));
        }

        // A loss may follow its fault by a while, and needs time to do harm. So do two view changes.
        TimeSpan end = _operator is null && !hasRivalLocks ? FaultTime : 2.5 * FaultTime;
        RunUntil(() => Events.Now.SinceBeginning > end);
    }

    private void Heal(bool mustProgress)
    {
        Network.Heal();
        if (_operator is { Site: { IsFaulty: false, HasForgotten: true } lost })
        {
            // The restarts clear the false votes that hide a liar's true ones.
            IsTruce = true;
            Array.ForEach(Sites, site => Restart(site));
            _operator.ReplaceKey();
            Await(Symptom.Unanswered, "a key is not replaced", () => !lost.HasForgotten);
            IsTruce = false;
        }

        int[] before = [.. _clients.Select(client => client.Completed)];
        if (mustProgress && Await(Symptom.Unanswered, "a client is not served", () => _clients.Zip(before).All(each => each.First.Completed >= each.Second + 2)))
        {
            Array.ForEach(_clients, client => client.IsStopped = true);
            ulong committed = (ulong)Judge.Committed;
            Await(Symptom.LeftBehind, "a member stays behind", () => Sites.All(site => site.Liar is not null || site.Process?.Driver.Boundaries.Applied.Value >= committed));
        }
    }

    private bool Await(Symptom symptom, string failure, Func<bool> condition)
    {
        WorldTime deadline = Events.Now + HealingTime;
        RunUntil(() => condition() || deadline <= Events.Now);
        if (IsClean && !condition())
        {
            IEnumerable<string> states = Sites.Select(site => site.Process?.Driver.Replica.State).OfType<MemberState>()
                .Select(state => $"{state.Self} is in view {state.View} and has committed {state.Committed}");
            Judge.Report(symptom, $"after healing {failure}: {string.Join("; ", states)}");
        }

        return IsClean;
    }

    private List<(string Name, Action<BftSite> Inject)> FaultKinds()
    {
        List<(string Name, Action<BftSite> Inject)> kinds =
        [
            ("crash", site => Restart(site)),
            ("crash-all", _ => Array.ForEach(Sites, site => Restart(site))),
            ("partition", site => Cut(LinksOf(site))),
            ("split", _ => Cut(LinksBetweenSides())),
            ("one-way-cut", site => Cut([(site.Index, Random.Below(Sites.Length))])),
            ("change-of-side", site => site.Side ^= !site.IsTwin),
            ("lost-commits", site => ForAWhile(isOn => _soleCommitter = !isOn ? null : Random.OneIn(2) ? site.Node : default(NodeId))),
            ("failed-sync", site => site.Condition.FailsNextSync = true),
            ("disk-full", site => ForAWhile(isFull => site.Condition.IsFull = site.Disk.Snapshots.FailsWrites = isFull)),
        ];
        if (_operator is { Site: var tended })
        {
            kinds.InsertRange(0, [("wipe", _ => _operator.Wipe()), ("replace-key", _ => _operator.ReplaceKey())]);
            kinds.Add(("lost-journal", _ => _operator.LoseJournal()));
            kinds.Add(("damaged-journal", _ => _operator.DamageJournal()));
            kinds.Add(("damaged-snapshot", _ => Restart(tended, () => tended.Disk.Snapshots.DamageNewest())));
            kinds.AddRange(tended.IsFaulty ? [("old-copy", _ => _operator.RestoreOldCopy())] : []);
        }

        return kinds;
    }

    /// <summary>The member votes on one side of a split, and comes back empty on the other.</summary>
    private void WipeInSplit(BftOperator @operator)
    {
        foreach ((int index, BftSite other) in Sites.Where(site => !site.IsFaulty && site != @operator.Site).Index())
        {
            other.Side = index % 2 == 0;
        }

        (int From, int To)[] before = LinksBetweenSides();
        Array.ForEach(before, link => Network.Cut(link.From, link.To));
        After(Random.Between(TimeSpan.Zero, FaultTime / 2), () =>
        {
            @operator.Wipe();
            @operator.Site.Side ^= true;
            Array.ForEach(before, link => Network.Mend(link.From, link.To));
            Array.ForEach(LinksBetweenSides(), link => Network.Cut(link.From, link.To));
        });
    }

    private (int From, int To)[] LinksBetweenSides() => [.. from one in Sites from other in Sites where one.Side != other.Side select (one.Index, other.Index)];

    private (int From, int To)[] LinksOf(BftSite site) => [.. Sites.SelectMany(other => new[] { (site.Index, other.Index), (other.Index, site.Index) })];

    private void Cut((int From, int To)[] links) => ForAWhile(isCut =>
    {
        Action<int, int> change = isCut ? Network.Cut : Network.Mend;
        Array.ForEach(links, link => change(link.From, link.To));
    });

    private void ForAWhile(Action<bool> set)
    {
        set(true);
        After(Random.Between(TimeSpan.Zero, FaultTime / 2), () => set(false));
    }

    private void Start(BftSite site) => site.Process ??= new BftProcess(this, site);

    private void RunUntil(Func<bool> isOver)
    {
        while (IsClean && !isOver())
        {
            for (WorldTime end = Events.Now + Poll; IsClean && Events.TryNext(end, out WorldEvent? next);)
            {
                next!.Happen();
            }
        }
    }
}
