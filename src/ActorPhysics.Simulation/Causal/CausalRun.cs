using System.Collections.Immutable;
using System.ComponentModel;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Causal;

/// <summary>
/// One seed of a causal space under faults, then healed. The shipped rules of the config group decide the members, without consensus; nodes learn of
/// each decision late.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CausalRun
{
    private const string Name = "space";
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan HealingTime = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    private readonly SortedDictionary<string, int> _faults = new(StringComparer.Ordinal);
    private readonly CausalClients _clients;
    private ConfigState _config = ConfigState.Empty;

    private CausalRun(ulong seed)
    {
        Random = new SeededRandom(seed);
        int nodes = Random.Between(3, 5);
        Options = new CausalOptions
        {
            BatchBytes = Random.Pick([100, 500, 10_000]),
            MinLogBytes = Random.Pick([0, 500]),
            MaxLogBytes = Random.Pick([1500, 1_000_000, 1_000_000]),
            CheckpointBytes = Random.Pick([300, 3000]),
        };
        Weather = new DiskWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(Random.Pick([1, 30])), TimeSpan.FromMilliseconds(Random.Pick([5, 100])));
        var links = new NetworkWeather(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(Random.Pick([1, 30])), Random.Pick([0, 20_000]), 0, Reorders: true, Encodes: true);
        Network = new SimulatedNetwork(Events, links, Random, nodes, carry: null, deliver: static (_, _, _) => { });
        for (ulong node = 1; node <= (ulong)nodes; node++)
        {
            Decide(new RegisterNode(new NodeId(node), $"n{node}", $"n{node}:1", new ZoneName(""), Weight: 1));
        }

        Decide(new CreateSpace(SpaceSettings.Causal(Name, Random.Between(2, Math.Min(nodes, 4)))));
        Sites = [.. Enumerable.Range(0, nodes).Select(index => new CausalSite(index, Space))];
        (Judge, _clients) = (new CausalJudge(this), new CausalClients(this));
    }

    internal EventQueue Events { get; } = new();

    internal SeededRandom Random { get; }

    internal CausalOptions Options { get; }

    internal DiskWeather Weather { get; }

    internal SimulatedNetwork Network { get; }

    internal CausalSite[] Sites { get; }

    internal CausalJudge Judge { get; }

    private CausalSpaceRecord Space => _config.FindCausal(Name)!;

    private CausalSite[] Members => [.. Space.Members.Select(SiteOf)];

    private bool IsClean => Judge.Evidence.Count == 0;

    /// <summary>Every request is answered, and all members have the same events, stable and trimmed.</summary>
    private bool IsSettled => _clients.Pending == 0 && Space.Leaving.IsEmpty && Members.All(member =>
        member.Process?.Replica is { History: var history } replica && replica.Space.Version == Space.Version && replica.Stability?.Stable.Count == history.Seen.Count
        && history.Log.Bytes <= Options.MinLogBytes && member.Process.IsJournalTrimmed && history.Seen.Dots.SequenceEqual(Members[0].Process!.Replica.Durable.Dots));

    public static SimulationResult Execute(ulong seed)
    {
        var run = new CausalRun(seed);
        run.Disturb();
        run.Heal();
        Array.ForEach([.. run._clients.Acknowledged], run.Count);
        return new SimulationResult
        {
            Plan = Swarm.Draw(seed),
            TraceHash = run.Judge.Hash,
            Diagnosis = Diagnosis.Of(run.Judge.Evidence),
            SimulatedTime = run.Events.Now.SinceBeginning,
            Marks = new CoverageMarks(),
            History = new ClientHistory([]),
            Counts = new SimulationCounts(
                run.Events.Happened, run.Judge.Messages, run.Network.Dropped, MessagesDuplicated: 0, run.Judge.Events, Elections: 0,
                run._clients.Ok, run._clients.Failed, run._clients.Unknown, run._faults.ToImmutableSortedDictionary(StringComparer.Ordinal)),
        };
    }

    internal CausalSite SiteOf(NodeId node) => Sites[node.Value - 1];

    internal void After(TimeSpan delay, Action happen) => Events.Plan(Events.Now + delay, happen);

    internal void Count(string fault) => _faults[fault] = _faults.GetValueOrDefault(fault) + 1;

    internal void Restart(CausalSite site, Action? whileDown = null)
    {
        site.Process?.Kill();
        whileDown?.Invoke();
        After(Random.Exponential(Poll), () => Start(site));
    }

    private void Disturb()
    {
        Array.ForEach(Sites, Start);
        for (int sessions = Random.Between(2, 4); sessions > 0; sessions--)
        {
            _clients.StartSession();
        }

        (string Name, Action<CausalSite> Inject)[] kinds = [.. FaultKinds().Where((_, index) => index == 0 || !Random.OneIn(3))];
        for (int faults = Random.Between(2, 20); faults > 0; faults--)
        {
            (string name, Action<CausalSite> inject) = Random.Pick(kinds);
            Count(name);
            After(Random.Between(TimeSpan.Zero, FaultTime), () => inject(Random.Pick(Sites)));
        }

        RunUntil(() => Events.Now.SinceBeginning > FaultTime);
    }

    private void Heal()
    {
        Network.Heal();
        RunUntil(() => IsSettled || Events.Now.SinceBeginning > FaultTime + HealingTime);
        if (IsClean && !IsSettled)
        {
            IEnumerable<string> states = Members.Select(member =>
                $"{member.Node} has {member.Process?.Replica.Durable.Count} events, {member.Process?.Replica.Stability?.Stable.Count} stable");
            Judge.Report(Symptom.LeftBehind, $"after healing {string.Join("; ", states)}; {Space.Leaving.Length} leaving, {_clients.Pending} requests pending");
        }
        else if (IsClean)
        {
            Judge.Converged(Members);
            _clients.Check();
        }
    }

    private (string Name, Action<CausalSite> Inject)[] FaultKinds() =>
    [
        ("crash", site => Restart(site, Random.OneIn(2) ? site.BackUp : null)),
        ("partition", site => Cut([.. Sites.SelectMany(other => new[] { (site.Index, other.Index), (other.Index, site.Index) })])),
        ("one-way-cut", site => Cut([(site.Index, Random.Below(Sites.Length))])),
        ("restore", site => Restart(site, site.Restore)),
        .. CausalMedium.Losses.Select(loss => (loss.Name, new Action<CausalSite>(site => Restart(site, () => site.Medium.Suffer(loss.Harm, Random))))),
        ("failed-sync", site => site.Condition.FailsNextSync = true),
        ("disk-full", site => ForAWhile(isFull => site.Condition.IsFull = site.Disk.Snapshots.FailsWrites = isFull)),
        ("add", site => Decide(new ChangeCausalMember(Name, (Array.Find(Sites, other => !Space.IsServedBy(other.Node)) ?? site).Node, CausalMemberChange.Add))),
        ("leave", site => Decide(new ChangeCausalMember(Name, site.Node, CausalMemberChange.Leave))),
        ("remove", site => Decide(new ChangeCausalMember(Name, site.Node, CausalMemberChange.Remove))),
    ];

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

    private void Decide(ConfigCommand command) => _config = _config.Apply(command, default).Next;

    private void Start(CausalSite site)
    {
        try
        {
            site.Process ??= site.Space.Members.Contains(site.Node) ? new CausalProcess(this, site) : null;
        }
        catch (InvalidDataException unreadable)
        {
            Judge.Report(Symptom.RecoveredWrong, $"{site.Node}: {unreadable.Message}");
        }
        catch (SimulatedStorageException)
        {
            Restart(site);
        }
    }

    private void RunUntil(Func<bool> isOver)
    {
        while (IsClean && !isOver())
        {
            for (WorldTime end = Events.Now + Poll; IsClean && Events.TryNext(end, out WorldEvent? next);)
            {
                next!.Happen();
            }

            Array.ForEach(Array.FindAll(Sites, _ => IsClean && Random.OneIn(2)), Announce);
        }
    }

    private void Announce(CausalSite site)
    {
        if (site.Process is { Replica.HasHandedOver: true })
        {
            Judge.HandedOver(site);
            Decide(new ChangeCausalMember(Name, site.Node, CausalMemberChange.Remove, site.Space.Version));
        }

        if (site.Space.Version != Space.Version)
        {
            site.Space = Space;
            if (!Space.Members.Contains(site.Node))
            {
                site.Process?.Kill();
            }

            site.Process?.Step(replica => replica.Reconfigure(Space));
            Start(site);
        }
    }
}
