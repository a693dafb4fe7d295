using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>Where the nodes of a restored cluster get their first states, and record that they have. All members may block.</summary>
internal interface IRestoreSource
{
    bool IsPresent { get; }

    /// <summary>Whether the restored groups start with their queues paused.</summary>
    bool IsHeld { get; }

    /// <summary>What an operator does to restore once more.</summary>
    string HowToStartOver { get; }

    /// <summary>It has the new cluster's id.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    BackupManifest ReadManifest();

    /// <summary>The stream can seek.</summary>
    Stream OpenState(GroupId group);

    bool WasImported(ConfigEpoch generation, NodeId node, GroupId group);

    /// <summary>Leaves a marker that outlives the node's storage.</summary>
    void MarkImported(ConfigEpoch generation, NodeId node, GroupId group);
}
