using System.ComponentModel;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Actors.Outbox;

/// <summary>
/// Gives an outbox actor to every group that a node leads and that has effects; most have none. An actor that failed is made anew when its group moves again: it
/// keeps nothing that its successor could miss. Used on the loop only.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class OutboxDesk(IEventLoop loop, Supervisor supervisor, OutboxPolicy policy, OutboxHost host, IRandomSource random)
{
    /// <summary>A replica applied something, or its role changed.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="present">The actor that it has; null for none.</param>
    /// <returns>The actor that it has from now on.</returns>
    public OutboxActor? Moved(ReplicaActor replica, OutboxActor? present)
    {
        ArgumentNullException.ThrowIfNull(replica);
        if (present is null or { IsStopped: true } && !replica.Outbox.IsUnused && replica.Role == LineRole.Leader)
        {
            ActorSettings settings = ActorSettings.WithDefaults(new ActorName($"{replica.Name}/outbox"), loop, supervisor);
            present = new OutboxActor(settings, replica, policy, host, random.NextBits());
        }

        present?.ReplicaMoved();
        return present;
    }
}
