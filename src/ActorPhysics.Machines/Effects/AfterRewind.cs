namespace ActorPhysics.Effects;

/// <summary>
/// What becomes of a destination's calls and effects after a restore, a put-back or a forced recovery.
/// </summary>
public enum AfterRewind
{
    /// <summary>
    /// They wait for <c>actorphysics waiting release</c>, because the lost history may have made them.
    /// </summary>
    Hold = 0,

    /// <summary>They go out at once. Choose it where a repeat does no harm, as for a poll.</summary>
    Send = 1,
}
