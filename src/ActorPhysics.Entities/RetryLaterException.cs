namespace ActorPhysics.Entities;

/// <summary>
/// Thrown by a destination's function to say when the next attempt begins, in place of the policy's backoff. The attempt counts as a failed one.
/// </summary>
public sealed class RetryLaterException : Exception
{
    /// <param name="pause">At most a day. The policy's <c>MinBackoff</c> replaces a shorter one.</param>
    /// <param name="reason">For operators, and for the entity if this was the last attempt.</param>
    /// <exception cref="ArgumentOutOfRangeException">The pause is longer than a day.</exception>
    public RetryLaterException(TimeSpan pause, string reason)
        : base(reason)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(pause, TimeSpan.FromDays(1));
        Pause = pause;
    }

    public TimeSpan Pause { get; }
}
