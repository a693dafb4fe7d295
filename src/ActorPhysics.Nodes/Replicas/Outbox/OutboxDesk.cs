using ActorPhysics.Actors.Runtime;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Nodes.Replicas.Outbox;

/// <summary>
/// Gives an outbox actor to every group that a node leads and that has effects; most have none. An actor that failed is made anew when its group moves again: it
/// keeps nothing that its successor could miss. Used on the loop only.
/// </summary>
internal sealed class OutboxDesk
{
    private readonly IEventLoop _loop;
    private readonly Supervisor _supervisor;
    private readonly DestinationPolicies _policies;
    private readonly OutboxHost _host;
    private readonly IRandomSource _random;

    public OutboxDesk(IEventLoop loop, Supervisor supervisor, OutboxPolicy policy, OutboxHost host, IRandomSource random)
        : this(loop, supervisor, DestinationPolicies.Uniform(policy), host, random)
    {
    }

    internal OutboxDesk(IEventLoop loop, Supervisor supervisor, DestinationPolicies policies, OutboxHost host, IRandomSource random)
    {
        _loop = loop;
        _supervisor = supervisor;
        _policies = policies;
        _host = host;
        _random = random;
    }

    /// <summary>A replica applied something, or its role changed.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="present">The actor that it has; null for none.</param>
    /// <returns>The actor that it has from now on.</returns>
    public OutboxActor? Moved(ReplicaActor replica, OutboxActor? present)
    {
        ArgumentNullException.ThrowIfNull(replica);
        if (present is null or { IsStopped: true } && !replica.Outbox.IsUnused && replica.Role == LineRole.Leader)
        {
            ActorSettings settings = ActorSettings.WithDefaults(new ActorName($"{replica.Name}/outbox"), _loop, _supervisor);
            present = new OutboxActor(settings, replica, _policies, _host, _random.NextBits());
        }

        present?.ReplicaMoved();
        return present;
    }
}
