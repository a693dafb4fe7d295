using System.Collections.Immutable;
using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Handoffs;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Simulation.Effects;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>
/// One process of a controlled node: requests, door, courier, reporter, and the shipped config actor beside its replica of the config group, wired as the shipped
/// node wires them. All of it dies with the process.
/// </summary>
internal sealed class ProcessDesk : IProcessDesk, INodeDirectory, ISupervisionListener, IReportRoad
{
    private readonly ControlledNode _node;
    private readonly IEventLoop _loop;
    private readonly ProcessDoor _door;
    private readonly HostingDesk _hosting;
    private readonly NodeReporter _reporter;
    private readonly SortedDictionary<GroupId, long> _commands = [];
    private readonly OutboxActors? _outboxes;
    private ConfigActor? _actor;

    public ProcessDesk(ControlledNode node, IEventLoop loop)
    {
        (_node, _loop) = (node, loop);
        Requests = new ProcessRequests(node, loop);
        var courier = new HandoffCourier(
            loop,
            Requests,
            node.Node,
            new CourierBounds(node.Space.Plan.PieceBytes, node.Plan.CourierBytesPerSecond, MostCarried: 2),
            group => node.Find(group)?.Actor?.Ownership);
        _hosting = new HostingDesk(node, node, loop);
        _reporter = new NodeReporter(
            loop,
            new ReportingNode(node.Node, NameOf(node.Node), TextOf(node.Node), default, Weight: 1),
            node.Plan.ReportInterval,
            this,
            this,
            [.. node.Space.Find(SpaceRun.ConfigGroup)!.Founding.Members.Select(member => member.Node)],
            Reported);
        var replacer = new ReplicaReplacer(loop, Requests, new LocalReplicas(node), _hosting);
        _door = new ProcessDoor(node, new OrderDesk(SpaceRun.ConfigGroup, group => node.Find(group)?.Actor, _hosting, courier, () => _reporter, () => _actor), replacer);
        Requests.Door = _door;
        Assignments = new AssignmentClient(Requests, SpaceRun.ConfigGroup, () => node.Space.Nodes.Select(known => known.Node).OrderBy(known => known != node.Node));
        _outboxes = node.Space.Outside is { } outside ? new OutboxActors(outside, Requests, loop, this, node.Effects) : null;
        _reporter.Start();
        if (node.Space.Plan.MinInSync > 0)
        {
            replacer.Start();
        }

        if (node.Space.Plan.Transactions is { } transactions)
        {
            new TransactionWarden(
                loop, Requests, SpaceRun.ConfigGroup, transactions.InDoubtAfter,
                () => node.Replicas.Select(replica => replica.Actor).OfType<ReplicaActor>(),
                () => Nodes.Select(known => known.Node).OrderBy(known => known != node.Node)).Start();
        }
    }

    public ProcessRequests Requests { get; }

    public AssignmentClient Assignments { get; }
    public ProcessDoor OwnDoor => _door;
    public IRequestReplies Door => _door;

    /// <summary>Whether its config actor is in office.</summary>
    public bool IsInOffice => _actor is { IsInOffice: true };

    /// <summary>Everybody's settings name all nodes.</summary>
    public ImmutableArray<ClusterNodeStatus> Nodes =>
        [.. _node.Space.Nodes.Select(node => new ClusterNodeStatus(node.Node, NameOf(node.Node), TextOf(node.Node)))];

    public string TextOf(NodeId node) => AddressOf(node);

    public void Learn(NodeId node, string name, string address)
    {
        // It is known.
    }

    public void Settled(SimulatedReplica replica)
    {
        if (replica.Group.Founding.Group == SpaceRun.ConfigGroup)
        {
            ActorSettings settings = ActorSettings.WithDefaults(new ActorName($"{_node.Node}/config-actor"), _loop, new Supervisor(this));
            ConfigPolicy policy = _node.Plan.Policy;
            _actor?.Stop();
            _actor = new ConfigActor(
                settings, replica.Actor!, policy with { Spaces = [.. _node.Space.SpacesOfPolicy] },
                new ConfigHost(_node.Node, Requests, this, _node.Clock));
        }
        else
        {
            _outboxes?.Settled(replica);
        }

        _reporter.Nudge();
    }

    public void RoleChanged(SimulatedReplica replica, RoleChanged change)
    {
        Moved(replica);
        _reporter.Nudge();

        // A lost replica stays in the book until it is replaced.
        if (change.Role == LineRole.Retired && replica.Actor is not { IsLost: true })
        {
            _hosting.Retired(replica.Group.Founding.Group, replica.Subject.Id);
        }
    }

    public void ConfigurationChanged(SimulatedReplica replica)
    {
        if (replica.Actor is { Role: LineRole.Leader })
        {
            _reporter.Nudge();
        }
    }

    public void Applied(SimulatedReplica replica, int commands)
    {
        GroupId group = replica.Group.Founding.Group;
        _commands[group] = _commands.GetValueOrDefault(group) + commands;
        _node.Space.Transactions?.Look(replica);
        Moved(replica);
    }

    public bool TrySend(NodeId node, string address, byte[] report, TimeSpan patience, Action<PeerAnswer> answer)
    {
        Requests.Ask(node, SpaceRun.ConfigGroup, RequestKind.NodeReport, report, patience, answer);
        return true;
    }

    public void Trouble(string detail)
    {
        // What is asked again until it is heard is no trouble here.
    }

    public void LinkChanged(NodeId peer, bool up) => Requests.LinkChanged(peer, up);

    public void ActorFailed(ActorFailure failure) => _node.Space.Faulted(failure.Fault);

    /// <summary>Where a node is said to be; everybody finds it there.</summary>
    public static string AddressOf(NodeId node) => $"{NameOf(node)}:1";

    private static string NameOf(NodeId node) => $"n{node.Value}";

    private IEnumerable<ReportedReplica> Reported() => _node.Replicas
        .Where(replica => replica.Actor is { Role: not LineRole.Retired })
        .OrderBy(replica => replica.Group.Founding.Group)
        .Select(replica => new ReportedReplica(replica.Actor!, _commands.GetValueOrDefault(replica.Group.Founding.Group)));

    private void Moved(SimulatedReplica replica)
    {
        if (replica.Group.Founding.Group == SpaceRun.ConfigGroup)
        {
            _actor?.ReplicaMoved();
        }

        _outboxes?.Moved(replica);
    }
}
