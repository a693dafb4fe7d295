namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>Data is encrypted with a key that is not at hand. That is no damage, so nothing may replace the data or restore past it.</summary>
internal sealed class MissingKeyException(string message) : IOException(message);
