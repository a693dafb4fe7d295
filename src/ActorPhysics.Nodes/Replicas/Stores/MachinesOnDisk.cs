using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>What a replica does with a machine whose states may lie in a <see cref="NodeStore"/>.</summary>
internal static class MachinesOnDisk
{
    extension(StateMachineDefinition definition)
    {
        /// <summary>Where the states of this machine are; null if in memory.</summary>
        public NodeStore? Disk => (NodeStore?)definition.Home;

        public IReplicatedStateMachine? CreateOnDisk(GroupId group, Checkpoint? source = null) =>
            definition.Disk?.CreateMachine(definition, group, source);

        public StateDatabase? DatabaseOf(IReplicatedStateMachine machine) => definition.Disk?.DatabaseOf(machine);

        /// <summary>A cheap copy of an instance on disk; null for one in memory.</summary>
        public IReplicatedStateMachine? ForkOnDisk(IReplicatedStateMachine machine) =>
            definition.DatabaseOf(machine) is { } database ? definition.CreateOnStore!(database.Machine.Fork()) : null;

        /// <summary>The host's snapshot store as a replica of this machine uses it.</summary>
        public ISnapshotStore SnapshotsIn(ISnapshotStore store) =>
            definition.Disk is { } disk ? new CheckpointStore(disk, store) : store;
    }
}
