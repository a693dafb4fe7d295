using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.Traces;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>
/// Fresh machines that start from a backup when the run is over. The only fault is that one node starts late, or crashes during its first start.
/// The groups have no monitors, because those follow a log from its first entry.
/// </summary>
internal sealed class RestoredCluster : IClusterRun, IDisposable
{
    private const int MinNodes = 3;
    private const int MaxNodes = 5;
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    private readonly EventQueue _events = new();
    private readonly SortedDictionary<GroupId, SimulatedGroup> _groups = [];
    private readonly SpaceRun _run;
    private readonly SeededRandom _random;
    private readonly SimulatedCluster _cluster;
    private readonly NodeOptions _former;
    private readonly string _id;

    /// <exception cref="InvalidDataException">The backup is damaged.</exception>
    public RestoredCluster(SpaceRun run, TakenBackup backup, SeededRandom random)
    {
        (_run, _random) = (run, random);
        _events.TryNext(run.Events.Now, out _);
        int nodes = random.OneIn(2) ? run.Plan.Nodes : MinNodes + random.Below(MaxNodes - MinNodes + 1);
        SimulationPlan plan = run.Plan.World with
        {
            Group = new GroupShape(nodes),
            Network = run.Plan.World.Network with { Encodes = false },
            Clocks = [.. Enumerable.Range(0, nodes).Select(index => run.Plan.World.Clocks[index % run.Plan.Nodes])],
        };
        _cluster = new SimulatedCluster(this, _events, plan, random, run.Trace, _groups.GetValueOrDefault);
        _cluster.Network.Heal();
        _cluster.Outside.IsHealed = true;

        using var file = new MemoryStream(backup.File);
        BackupManifest manifest = BackupReader.ReadAll(file, "backup", _cluster.RestoreFolder.WriteState);
        _id = _cluster.RestoreFolder.WriteManifest(manifest, DateTimeOffset.FromUnixTimeMilliseconds((long)_cluster.Nodes[0].Clock.WallTime.UnixMilliseconds)).Cluster;
        _former = ((IClusterRun)run).SettingsOf(run.Nodes[0]);
    }

    public int Nodes => _cluster.Nodes.Count;
    public WorldTime Now => _events.Now;
    public bool HasCrashed { get; private set; }
    public StateMachineRegistry Machines => ((IClusterRun)_run).Machines;

    public EntityWorkload? Entities => _run.Entities;

    /// <summary>What the nodes found wrong themselves. An import that the simulated disk failed is no fault of theirs.</summary>
    public IEnumerable<Evidence> Evidence => _groups.Values.SelectMany(group => group.Observatory.Evidence).Where(evidence => evidence.Invariant != nameof(SimulatedStorageException));

    private string? HealthProblem => HealthProbe.ProblemOf(_cluster.Nodes);

    /// <summary>Starts the nodes and a client, and runs until the client has finished and every node is healthy.</summary>
    /// <returns>What is missing at the plan's liveness limit; null if nothing.</returns>
    public string? Serve(Func<ClientProcess, Task> client)
    {
        (_run.Trace as TextTrace)?.Now = () => _events.Now;
        string? missing = null;
        _events.RunIsolated(() =>
        {
            Start();
            var network = new ClientNetwork(_cluster, _random) { ConfigGroup = SpaceRun.ConfigGroup, IsReliable = true };
            var process = new ClientProcess("the restored cluster's client", network, _cluster.Plan.Clients with { MisdirectedPercent = 0 }, _random.Fork());
            Task work = client(process);
            process.Watch(work);
            WorldTime deadline = Now + _cluster.Plan.LivenessLimit;
            while ((missing = work.IsCompletedSuccessfully ? HealthProblem : "the client is not served") is not null && Now < deadline && !Evidence.Any())
            {
                for (WorldTime until = Now + Step; _events.TryNext(until, out WorldEvent? next);)
                {
                    next!.Happen();
                }
            }
        });
        return missing;
    }

    public NodeOptions SettingsOf(SimulatedNode node)
    {
        NodeId[] nodes = [.. _cluster.Nodes.Select(each => each.Node)];
        NodeOptions fresh = SimulatedSettings.Of(_cluster.Plan, node.Node, nodes);
        return _former with
        {
            Cluster = fresh.Cluster with { Id = _id, RestoreFrom = SimulatedRestoreFolder.Name },
            Node = fresh.Node,
            Groups = [.. _former.Groups.Select(group => group with { Members = [.. nodes.Take(group.Members.Length)] })],
        };
    }

    public SimulatedGroup GroupOf(GroupOrigin origin) => _groups.GetValueOrDefault(origin.Id)
        ?? (_groups[origin.Id] = new SimulatedGroup(origin.Founding, new Observatory(_events, origin.Founding) { Trace = _run.Trace, HasMonitors = false }));

    public void Applied(SimulatedReplica replica)
    {
        // Only the client's reads are judged.
    }

    public void Faulted(Exception fault) => _groups.Values.First().Observatory.Thrown(fault);

    public void GaveUp(SimulatedNode node) => Restart(node);

    public void Dispose() => _cluster.Dispose();

    private void Start()
    {
        if (_run.Plan.RestoredNodeDelay is { } delay)
        {
            foreach (SimulatedNode node in _cluster.Nodes)
            {
                _events.Plan(node.Index == MinNodes - 1 ? Now + delay : Now, () => node.Start(ProcessVersion.Same));
            }

            return;
        }

        SimulatedNode victim = _cluster.Nodes[_random.Below(Nodes)];
        switch (_random.Below(3))
        {
            case 0:
                // The node's first write to its journal is an import.
                victim.Condition.FailsNextSync = true;
                break;
            case 1:
                _events.Plan(_events.Now + _random.Between(TimeSpan.Zero, _cluster.Plan.Options.ElectionTimeoutMaximum * 2), () => Restart(victim));
                break;
            default:
                break;
        }

        foreach (SimulatedNode node in _cluster.Nodes)
        {
            node.Start(ProcessVersion.Same);
        }
    }

    private void Restart(SimulatedNode node)
    {
        _run.Trace?.Note($"{node.Node} crashes");
        HasCrashed = true;
        node.Crash();
        _events.Plan(_events.Now + _random.Between(TimeSpan.Zero, _cluster.Plan.Options.ElectionTimeoutMaximum), () => node.Start(ProcessVersion.Same));
    }
}
