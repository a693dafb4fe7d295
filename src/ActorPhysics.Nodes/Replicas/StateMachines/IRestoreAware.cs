using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>A machine that must know when its history may have gone further elsewhere.</summary>
internal interface IRestoreAware
{
    /// <summary>The state comes from a backup or a forced recovery, and is the first of a new incarnation.</summary>
    void OnRestored(int machineVersion);

    /// <summary>Work that is done again from now on may first have been done under the former version.</summary>
    void OnVersionRaised(int former, int current, LogTime now)
    {
    }
}
