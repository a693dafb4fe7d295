using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Handoffs;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// What a node does besides running replicas: it reports to the config group, carries out its orders, brings parcels, and has the config actor beside its own
/// replica of that group. All of these are the runtime's own; this is how they reach each other over Akka. Used on the system's physics thread.
/// </summary>
internal sealed class NodeDesk : IReportRoad, ISupervisionListener
{
    private const int PieceBytes = 256 * 1024;
    private const long CourierBytesPerSecond = 64L * 1024 * 1024;

    private readonly PhysicsSettings _settings;
    private readonly NodeRoster _roster;
    private readonly ILoggingAdapter _log;
    private readonly NodeRequests _requests;
    private readonly OrderDesk _orders;
    private readonly NodeReporter _reporter;
    private readonly ControlDesk _control;

    /// <param name="replicas">Those that live here, in the order of their groups.</param>
    public NodeDesk(
        PhysicsSettings settings, NodeRoster roster, NodeRequests requests, ActorLoop loop, HostingDesk hosting, IReadOnlyDictionary<GroupId, HostedReplica> replicas, ILoggingAdapter log)
    {
        (_settings, _roster, _requests, _log) = (settings, roster, requests, log);
        var bounds = new CourierBounds(Math.Min(PieceBytes, settings.MaxCommandBytes / 2), CourierBytesPerSecond, MostCarried: 8);
        var courier = new HandoffCourier(loop, requests, settings.Node, bounds, group => replicas.GetValueOrDefault(group)?.Replica?.Ownership);
        GroupSetting config = settings.Groups.FirstOrDefault(group => group.Id == settings.ConfigGroup)
            ?? throw new PhysicsConfigurationException($"actorphysics.config.group is {settings.ConfigGroup.Value}, and actorphysics.groups has no such group");
        ClusterNodeStatus own = settings.Nodes.First(node => node.Node == settings.Node);
        _reporter = new NodeReporter(
            loop,
            new ReportingNode(own.Node, own.Name, own.Address, new ZoneName(settings.Zone.Length > 0 ? settings.Zone : null), settings.Weight),
            settings.ReportInterval,
            roster,
            this,
            [.. ReplicaPlan.FoundingOf(settings, config).Members.Select(member => member.Node)],
            () => replicas.Values.Where(replica => replica.TakesPart).Select(replica => new ReportedReplica(replica.Replica!, replica.Commands)));
        _orders = new OrderDesk(settings.ConfigGroup, group => replicas.GetValueOrDefault(group)?.Replica, hosting, courier, () => _reporter, () => _control!.Reports);
        _control = new ControlDesk(
            settings.ConfigGroup, settings.Policy, ActorSettings.WithDefaults(new ActorName($"{settings.Node}/config-actor"), loop, new Supervisor(this)), _reporter,
            new ConfigHost(settings.Node, requests, roster, ActorClock.Instance));
    }

    public void Start() => _reporter.Start();

    /// <summary>Another system is this node now: if both reported, the cluster would look for the node here and there in turn.</summary>
    public void Resign() => _reporter.Stop();

    /// <summary>Follows the replicas that live here.</summary>
    public ControlDesk Control => _control;

    /// <summary>A request that is for the node itself.</summary>
    public void Accept(NodeRequest message, in ClientRequest request, IActorRef asker)
    {
        var waiting = new OrderAsker(_roster, asker, message.From, request.RequestId);
        if (message.From == default)
        {
            waiting.Answer(ResponseOutcome.NotAuthorized, "only nodes order this");
        }
        else
        {
            _orders.Accept(waiting, request);
        }
    }

    public bool TrySend(NodeId node, string address, byte[] report, TimeSpan patience, Action<PeerAnswer> answer)
    {
        _roster.Learn(node, $"{node}", address);
        _requests.Ask(node, _settings.ConfigGroup, RequestKind.NodeReport, report, patience, answer);
        return true;
    }

    public void Trouble(string detail)
    {
        if (detail.Length > 0)
        {
            _log.Info("{0}: nobody takes this node's reports: {1}", _settings.Node, detail);
        }
    }

    public void ActorFailed(ActorFailure failure)
    {
        _log.Error(failure.Fault, "{0}", failure);
        _control.ActorFailed(failure.Actor);
    }
}
