namespace ActorPhysics.Entities.Processes;

/// <summary>An answer is late, and its handler must see the state after the step that has won.</summary>
internal sealed class EarlierWaitException(StoredWait earlier)
    : InvalidOperationException($"The answer is handled after the step {earlier.Then}, whose wait ended first.");
