using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Akka.Configuration;

/// <summary>All that a replica needs to know before it has read its journal.</summary>
/// <param name="Name">The group's, for people.</param>
/// <param name="Founding">What a replica without a log begins from.</param>
internal sealed record ReplicaPlan(string Name, GroupConfiguration Founding, ReplicaSettings Settings)
{
    public GroupId Group => Founding.Group;
    public ReplicaId Replica => Settings.Self;

    /// <summary>A group of the settings.</summary>
    /// <exception cref="PhysicsConfigurationException">It cannot be.</exception>
    public static GroupConfiguration FoundingOf(PhysicsSettings settings, GroupSetting group)
    {
        QuorumSystem quorums = QuorumSystem.Majority([.. group.Members.Select(GroupFounding.ReplicaOn)]);
        return GroupFounding.TryFound(settings.Cluster, group.Id, group.Name, group.Members, quorums, CrashRecovery.Instance, out string? complaint)
            ?? throw new PhysicsConfigurationException($"group '{group.Name}' cannot be founded: {complaint}");
    }

    /// <inheritdoc cref="FoundingOf"/>
    public static GroupCharter CharterOf(PhysicsSettings settings, GroupSetting group) => new(group.Name, group.Machine, FoundingOf(settings, group), Keys: null);

    public static ReplicaPlan Of(PhysicsSettings settings, StateMachineRegistry machines, GroupCharter charter, ReplicaId replica) =>
        new(charter.Name, charter.Founding, SettingsOf(settings, machines, charter.Machine, replica, charter.Keys));

    private static ReplicaSettings SettingsOf(PhysicsSettings settings, StateMachineRegistry machines, string machine, ReplicaId self, KeysAtBirth? keys)
    {
        StateMachineDefinition definition = machines.Find(machine, keys, out string? complaint) ?? throw new PhysicsConfigurationException(complaint!);
        return new ReplicaSettings(self, definition, settings.Sessions, settings.Line, settings.Intake, settings.KeptSnapshots, keys);
    }
}
