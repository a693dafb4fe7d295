using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Simulation.Plans;

namespace ActorPhysics.Simulation.Processes;

/// <summary>An operator's mistakes in the settings of one node. They take effect at its next start.</summary>
internal sealed class SettingsEdits
{
    private readonly HashSet<SettingsEdit> _edits = [];

    public void Add(SettingsEdit edit) => _edits.Add(edit);

    public void Clear() => _edits.Clear();

    /// <summary>The founding that the node takes its group to have, for one start; null if that was not edited.</summary>
    public GroupConfiguration? TakeFounding(GroupConfiguration founding, Member self) => _edits.Remove(SettingsEdit.Founders)
        ? GroupConfiguration.Create(founding.Group, founding.Incarnation, founding.Epoch, [self], QuorumSystem.Majority(self.Replica), founding.FailureModel)
        : null;

    public ReplicaSettings Apply(ReplicaSettings settings)
    {
        var halved = settings.Options with { LeaseDuration = settings.Options.LeaseDuration / 2 };
        return settings with
        {
            Sessions = _edits.Contains(SettingsEdit.Sessions) ? settings.Sessions with { MaxSessions = 1, IdleTimeoutMs = 1 } : settings.Sessions,
            Options = _edits.Contains(SettingsEdit.Lease) && halved.Validate() is null ? halved : settings.Options,
        };
    }
}
