namespace ActorPhysics.Actors.StateMachines;

/// <summary>A state machine's snapshot does not restore its state. The snapshot is not stored, and the log is not trimmed.</summary>
public sealed class UnrestorableStateException(string message, Exception? cause = null) : Exception(message, cause);
