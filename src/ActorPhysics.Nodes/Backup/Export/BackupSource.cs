using ActorPhysics.Nodes.Replicas;

namespace ActorPhysics.Nodes.Backup.Export;

/// <summary>How a backup gets the state of a replica. See docs/design/backup.md.</summary>
internal abstract record BackupSource
{
    private BackupSource()
    {
    }

    /// <summary>The leader is captured at the instant of the cut.</summary>
    public sealed record Cut(ReplicaActor Leader) : BackupSource;

    /// <summary>Every member is captured when the client reads it, and the client joins the states.</summary>
    public sealed record Member(Func<MemberCapture> Capture) : BackupSource;

    /// <summary>Every member is captured after the same block, and the client takes the state that enough of them have signed.</summary>
    public sealed record Attested(AttestedCaptures Captures) : BackupSource;
}

/// <param name="IsDurable">Whether all of the state is on the member's disk by now. It is not handed out before.</param>
internal sealed record MemberCapture(byte[] State, Func<bool> IsDurable);
