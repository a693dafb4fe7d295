using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Where a test can keep the replicas of a node waiting, so that it decides a race.</summary>
[Flags]
internal enum PausePoint
{
    None = 0,

    /// <summary>They take no entries from their leaders.</summary>
    BeforeEntries = 1,

    /// <summary>They take no snapshot from their leaders.</summary>
    BeforeSnapshot = 2,
}

/// <summary>The pause points of one node. A held message is dropped as a network may drop it, and the leader sends it again.</summary>
internal sealed class PausePoints
{
    private volatile PausePoint _held;

    /// <summary>Only tests set it. Callable from any thread.</summary>
    public PausePoint Held { get => _held; set => _held = value; }

    public bool Holds(LineMessage message) => _held != PausePoint.None && (_held & PointOf(message)) != PausePoint.None;

    private static PausePoint PointOf(LineMessage message) => message switch
    {
        AppendEntries => PausePoint.BeforeEntries,
        SnapshotChunk => PausePoint.BeforeSnapshot,
        _ => PausePoint.None,
    };
}
