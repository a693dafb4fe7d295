using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Nodes.Groups;

/// <summary>The machines that this node can run, in memory and on disk.</summary>
/// <param name="defaultFolder">Used without <c>store.dir</c>; null if the host has no local files.</param>
internal sealed class MachineCatalog(NodeOptions options, StateMachineRegistry machines, string? defaultFolder, StorePorts ports) : IDisposable
{
    /// <summary>Null on a node that has no folder for it.</summary>
    public NodeStore? Store { get; } = (options.Store.Dir ?? defaultFolder) is { } folder
        ? new NodeStore(OwnFolderIn(folder, options), options.Store.MemoryBytes, ports)
        : null;

    public IReadOnlyCollection<string> Names => machines.Names;

    /// <summary>Nodes may share <c>store.dir</c>.</summary>
    public static string OwnFolderIn(string folder, NodeOptions options) =>
        Path.Combine(folder, $"{Uri.EscapeDataString(options.Cluster.Id)}-{options.Node.Id.Value}");

    /// <summary>As <see cref="StateMachineRegistry.Find"/>, for the text of a <see cref="MachineName"/>.</summary>
    public StateMachineDefinition? Find(string machine, KeysAtBirth? keys, out string? complaint)
    {
        (string name, StateStorage storage) = MachineName.Parse(machine);
        StateMachineDefinition? definition = machines.Find(name, keys, out complaint);
        if (definition is null || storage == StateStorage.Memory)
        {
            return definition is null ? null : WithSettings(definition);
        }

        string? obstacle = definition.ObstacleToDisk()
            ?? (ports.Engine is { } engine ? engine.Obstacle : NodeStore.Obstacle)
            ?? (Store is null ? "the node's journal is not in a local file, and store.dir is not set" : null);
        complaint = obstacle is null ? null : $"storage = disk is not possible, because {obstacle}";
        return complaint is null ? WithSettings(definition.OnDisk(Store!)) : null;
    }

    /// <summary>
    /// Why a command to the config group would create a space on disk that this node cannot host; null for any other command. A machine that this node
    /// does not know passes, as it does in memory: it may be deployed later.
    /// </summary>
    public string? ObjectionTo(ConfigCommand order)
    {
        string? complaint = null;
        if (options.Node.TakesReplicas && order is CreateSpace { Settings: { Storage: StateStorage.Disk } space } && machines.TryGet(space.Specification, out _))
        {
            Find(new MachineName(space.Specification, space.Storage).ToString(), keys: null, out complaint);
        }

        return complaint;
    }

    /// <summary>Locks a store that exists already, before any replica starts.</summary>
    /// <exception cref="NodeStartException">Another process has it.</exception>
    public void ClaimStore()
    {
        if (Store is not null && Store.Files.HasFolder(Store.Folder) && StoreFiles.Attempt(Store.Claim) is { } reason)
        {
            throw new NodeStartException($"the store '{Store.Folder}' cannot be used: {reason}");
        }
    }

    public void Dispose() => Store?.Dispose();

    private StateMachineDefinition WithSettings(StateMachineDefinition definition)
    {
        string prefix = $"{definition.Name}:";
        string[] dropped = [.. options.Snapshots.DropMembers.Where(each => each.StartsWith(prefix, StringComparison.Ordinal)).Select(each => each[prefix.Length..])];
        return dropped.Length == 0 ? definition : definition.Dropping(dropped);
    }
}
