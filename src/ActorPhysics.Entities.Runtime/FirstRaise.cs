using ActorPhysics.Actors.Replicas;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Entities.Runtime;

/// <summary>
/// A new shard starts at version 1 of the machine, which lacks most safeguards. So it takes no call until its version
/// is raised. See docs/design/entities.md.
/// </summary>
internal static class FirstRaise
{
    /// <summary>After this time a waiting call looks again.</summary>
    public static TimeSpan Pause { get; } = TimeSpan.FromMilliseconds(2);

    /// <summary>Whether calls must wait. It has the leader log the raise if that is due.</summary>
    public static bool IsAwaitedBy(ReplicaActor leader)
    {
        if (leader.Engine.State is not { MachineVersion: 1, AwaitsRaise: true })
        {
            return false;
        }

        // A new leader may have the raise, or entities, in the part of its log that it has yet to apply.
        if (leader.Progress.Applied.LeaderEpoch != leader.Epoch)
        {
            return true;
        }

        bool isEmpty = leader.ReadState(static state => ((EntityMachine)state.Machine).Tables.Catalog.Rows
            .All(type => type.Entities == 0 || EntityRequests.IsInternal(type.Name.Span)));
        if (!isEmpty || !leader.Engine.Admission.TryRaiseFirstVersion())
        {
            return false;
        }

        leader.Wake();
        return true;
    }
}
