namespace ActorPhysics.Nodes.Groups;

/// <summary>A replica's log is trimmed, and no snapshot of the trimmed part can be read. The log is still as it was.</summary>
internal sealed class MissingSnapshotException(string message) : IOException(message)
{
    /// <summary>The words by which a diagnosis knows this failure in a replica's status.</summary>
    public const string Symptom = "no snapshot can be read";
}
