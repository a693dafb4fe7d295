namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// Marks a state machine whose equal states are captured as equal bytes, on every node and after a restore. Its replicas hash a capture at intervals and
/// compare the digests, which finds nondeterminism (docs/operations/diagnosis.md).
/// </summary>
/// <remarks><c>Capture</c> must be fast, and two captures may be written at the same time.</remarks>
public interface ICanonicalState;
