using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Causal;

/// <summary>A causal space in the one world, with one client. The config group creates it and replaces its drained members; the operator replaces the dead ones.</summary>
internal sealed class CausalPart : IWorldPart
{
    private const string Name = CausalClients.SpaceName;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly Tally _tally = new();
    private readonly SpaceRun _run;
    private readonly CausalWatcher _watcher;
    private readonly CausalClients _clients;

    public CausalPart(SpaceRun run, SeededRandom random)
    {
        _run = run;
        Spaces = [SpaceSettings.Causal(Name, random.Between(2, 3))];
        run.Cluster.Watchers.Add(_watcher = new CausalWatcher(run.Cluster, random, (symptom, detail) => run.Report(symptom, CausalJudge.Invariant, detail), what => _tally.Add(what)));
        TimeSpan timeout = run.Plan.World.Options.ElectionTimeoutMaximum;
        ClientPlan plan = run.Plan.World.Clients with { ThinkTime = timeout, AttemptTimeout = timeout / 2, OperationDeadline = timeout };
        _clients = new CausalClients(new ClientNetwork(run.Cluster, random) { IsReliable = true }, plan, random, _watcher.Judge) { MayBegin = () => run.MayBegin };
    }

    public IEnumerable<SpaceSettings> Spaces { get; }

    public IEnumerable<KeyValuePair<string, int>> Counts => _tally.Counts.Append(KeyValuePair.Create("CausalCall", _clients.Ok));

    public (Symptom Symptom, string What)? Unfinished =>
        Space is not { } space ? (Symptom.ChangeUnfinished, "the causal space is missing")
        : _clients.Pending > 0 || _run.MayBegin ? (Symptom.Unanswered, $"the causal client waits: {_watcher.Describe(space)}")
        : !_watcher.AreEqual(space) ? (Symptom.LeftBehind, $"the causal space is not settled: {_watcher.Describe(space)}")
        : null;

    private ConfigDriver Driver => (ConfigDriver)_run.Driver;

    private CausalSpaceRecord? Space => Driver.State.FindCausal(Name);

    public void Start()
    {
        _clients.AddClient();
        Tend();
    }

    public bool IsServedSince(WorldTime since) => _clients.LastServed >= since;

    /// <summary>If no node was free, the operator has removed a dead member without a successor. The one that is left may be the silent node.</summary>
    public bool IsServedInOutage(WorldTime since) =>
        IsServedSince(since) || (_run.Plan.Outage?.Kind is OutageKind.SilentNode or OutageKind.HungDisk && Space is { Members.Length: 1 });

    public void Finish()
    {
        CausalSite[] members = _watcher.MembersOf(Space!);
        _watcher.Judge.Converged(members);
        _clients.Check();
        _tally.Add("CausalMembersChanged", (int)Space!.Version - 1);

        // An update is lost only with all the disks that it asked for. A member that leaves may hand it to a node that has it already.
        int losses = _run.Plan.Replacements.Count(each => each != Replacement.DrainedNode);
        foreach ((CrdtUpdate update, _, int replicas) in _clients.Acknowledged.Where(IsLost))
        {
            _watcher.Judge.Report(Symptom.KeyLost, $"'{update}' was acknowledged on {replicas} disks, and is gone after the loss of {losses}");
        }

        bool IsLost((CrdtUpdate, Dot Id, int Replicas) each) => (losses == 0 || (each.Replicas > losses && Space.Version == 1)) && !members[0].Replica!.Durable.Covers(each.Id);
    }

    /// <summary>As the manual says for a dead node: adds another member, and removes it by force.</summary>
    private void Tend()
    {
        _run.After(Pause, Tend);
        if (Space is not { } space || space.Members.FirstOrDefault(member => !_run.InService.Contains(_run.Cluster[member])) is not { Value: > 0 } dead)
        {
            return;
        }

        NodeId free = _run.InService.Select(node => node.Node).FirstOrDefault(node => !space.Members.Contains(node) && Driver.State.Nodes.GetValueOrDefault(node) is { Draining: false });
        Driver.AskIfIdle(free != default && space.Members.Count(member => member != dead && space.IsServedBy(member)) < space.Replicas
            ? new ChangeCausalMember(Name, free, CausalMemberChange.Add, space.Version)
            : new ChangeCausalMember(Name, dead, CausalMemberChange.Remove, space.Version));
    }
}
