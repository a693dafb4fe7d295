namespace ActorPhysics.Entities.Processes;

/// <summary>The event that a process records whenever it comes to wait, or ends.</summary>
/// <param name="Via">The steps that ran before it in the same call, without waiting.</param>
[EventName("$step")]
public sealed record StepEntered(string Step, string[] Via);
