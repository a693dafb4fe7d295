using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Wire.Machines;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server;

/// <summary>Chooses where a new space of entities keeps its state, and logs where the existing one does.</summary>
/// <param name="isDeclared">Whether the settings describe the space.</param>
/// <param name="hasFolder">Whether the node has a folder for a store.</param>
internal sealed partial class EntityStorage(bool isDeclared, bool hasFolder)
{
    /// <summary>What this node can run. With a <see cref="Refusal"/> it only opens such a space.</summary>
    public StateStorage Default => NodeStore.Obstacle is null && hasFolder ? StateStorage.Disk : StateStorage.Memory;

    /// <summary>Why this node must not create the space, or null.</summary>
    public string? Refusal => !WantsDisk || NodeStore.Obstacle is null ? null
        : $"{NodeStore.Obstacle}. Publish the application with that library. To keep the entities in memory for good, "
            + "declare their space with storage = memory (docs/operations/entities.md)";

    private bool WantsDisk => !isDeclared && NodeStore.IsReferenced && hasFolder;

    /// <summary>Logs at once if the node has a shard, and otherwise when it first sees the space.</summary>
    /// <exception cref="NodeStartException">The space does not exist, and only this node could create it.</exception>
    public void Announce(NodeCore node, ILogger logger)
    {
        if (node.Origins.All.FirstOrDefault(origin => origin.Space == EntityEnvelope.Name) is { } shard)
        {
            Log(node, logger, MachineName.Parse(shard.Machine).Storage);
            return;
        }

        if (Refusal is { } refusal && node.Options.Node.TakesReplicas)
        {
            string message = $"{node.Id} does not create the entities' space: {refusal}";
            ClusterSettings cluster = node.Options.Cluster;
            if (!node.Directory.Others.Any() && cluster is { Discovery: null, RestoreFrom: null })
            {
                throw new NodeStartException(message);
            }

            LogRefusal(logger, message);
        }

        node.DeclaredSpaces.Seen = space =>
        {
            if (space.Name == EntityEnvelope.Name)
            {
                Log(node, logger, space.Storage);
            }
        };
    }

    private void Log(NodeCore node, ILogger logger, StateStorage storage)
    {
        string? obstacle = NodeStore.Obstacle ?? (hasFolder ? null : "the node's journal is not in a local file, and store.dir is not set");
        if (storage == StateStorage.Memory && isDeclared)
        {
            LogInMemory(logger, LogLevel.Information, "their space was created so");
        }
        else if (storage == StateStorage.Memory)
        {
            LogInMemory(logger, LogLevel.Warning, obstacle ?? "their space was created so");
        }
        else if (obstacle is null)
        {
            LogOnDisk(logger, node.Catalog.Store!.Folder);
        }
        else
        {
            LogRefusal(logger, $"Entities lie on disk, and {node.Id} cannot hold any, because {obstacle}");
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "Entities lie on disk, in {Folder}")]
    private static partial void LogOnDisk(ILogger logger, string folder);

    [LoggerMessage(Message = "Entities lie in memory, because {Reason}. They are durable through the journal, but must all fit in memory")]
    private static partial void LogInMemory(ILogger logger, LogLevel level, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Refusal}")]
    private static partial void LogRefusal(ILogger logger, string refusal);
}
