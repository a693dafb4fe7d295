using ActorPhysics.Entities.Formats;
using ActorPhysics.Nodes.Replicas;

namespace ActorPhysics.Entities.Server;

/// <summary>
/// A leader writes only for the previous release's version of the machine and for its own. A new shard starts at version
/// 1, and one with older data has that release's, so their work waits until the version is raised. See
/// docs/design/entities.md.
/// </summary>
internal static class FirstRaise
{
    /// <summary>After this time a waiting call looks again.</summary>
    public static TimeSpan Pause { get; } = TimeSpan.FromMilliseconds(2);

    public static bool IsLacking(ReplicaActor replica) =>
        replica.Engine.State.MachineVersion < EntityVersions.Release06;

    /// <summary>Whether work must wait. It has the leader log the raise if that is due.</summary>
    public static bool IsAwaitedBy(ReplicaActor leader)
    {
        if (!IsLacking(leader))
        {
            return false;
        }

        // A new leader may have the raise in the part of its log that it has yet to apply.
        if (leader.Progress.Applied.LeaderEpoch == leader.Epoch && leader.Engine.Admission.TryRaiseFirstVersion())
        {
            leader.Wake();
        }

        return true;
    }
}
