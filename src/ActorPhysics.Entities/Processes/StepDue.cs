namespace ActorPhysics.Entities.Processes;

/// <summary>The message of a process's own timers.</summary>
/// <param name="EndsDelay">Otherwise only the conditions are checked.</param>
internal sealed record StepDue(bool EndsDelay)
{
    /// <summary>No class of the application has this name.</summary>
    public const string MessageName = "$step";
}
