namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>The cause of an <see cref="InvalidDataException"/>: a later version of the state machine wrote the snapshot.</summary>
internal sealed class LaterVersionException(string message) : Exception(message);
