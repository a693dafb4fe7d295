using ActorPhysics.Actors.Runtime;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>
/// Follows a node's replicas for the config group: news about them are reported at once, and a replica of the config group has its config actor. An actor that
/// failed is made anew after a pause: it keeps nothing that its successor could miss, and without one the cluster would stand still. Used on the loop only, but for
/// what comes before that runs.
/// </summary>
/// <param name="configGroup">The config group's id.</param>
/// <param name="actor">What every config actor runs with.</param>
internal sealed class ControlRequestDesk(GroupId configGroup, ConfigPolicy policy, ActorSettings actor,
    NodeReporter reporter, ConfigHost host) : ITimerTarget
{
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(1);

    private ReplicaActor? _replica;
    private ConfigActor? _actor;

    /// <summary>Takes reports while this node's replica of the config group leads; null where there is none.</summary>
    public INodeReportSink? Reports { get; set; }

    /// <summary>A replica came to live here.</summary>
    public void Settled(ReplicaActor replica)
    {
        ArgumentNullException.ThrowIfNull(replica);
        if (replica.Group == configGroup)
        {
            _replica = replica;
            Begin(replica);
        }

        reporter.Nudge();
    }

    public void RoleChanged(ReplicaActor replica)
    {
        Applied(replica);
        reporter.Nudge();
    }

    public void ConfigurationChanged(ReplicaActor replica)
    {
        ArgumentNullException.ThrowIfNull(replica);
        if (replica.Role == LineRole.Leader)
        {
            reporter.Nudge();
        }
    }

    /// <summary>A replica applied something.</summary>
    public void Applied(ReplicaActor replica)
    {
        if (ReferenceEquals(replica, _replica))
        {
            _actor!.ReplicaMoved();
        }
    }

    /// <summary>The host takes a node for gone.</summary>
    public void Doubt(NodeId node) => _actor?.Doubt(node);

    /// <summary>An actor of the node failed.</summary>
    public void ActorFailed(ActorName name)
    {
        if (_actor is { IsStopped: true } own && own.Name == name)
        {
            actor.Loop.SetTimer(actor.Loop.Now + RestartPause, this, 0);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_actor is { IsStopped: true } && _replica is { IsStopped: false } replica)
        {
            Begin(replica);
            _actor.ReplicaMoved();
        }
    }

    internal IEnumerable<ControlWait> Waits() => _actor?.Waits() ?? [];

    /// <summary>Asked anew for each replica, because a forced recovery changes the answer.</summary>
    internal Func<bool> GrowsConfigGroup { get; init; } = () => false;

    internal ConfigPolicy Policy => policy with { GrowsConfigGroup = GrowsConfigGroup() };

    /// <summary>Null if this node may log the command now.</summary>
    internal ConfigObjection? ObjectionTo(SetReplicas command) =>
        _actor is { IsStopped: false } ? _actor.ObjectionTo(command) : new ConfigObjection("the config actor does not run", MayPass: true);

    private void Begin(ReplicaActor replica)
    {
        _actor?.Stop();
        Reports = _actor = new ConfigActor(actor, replica, Policy, host);
    }
}
