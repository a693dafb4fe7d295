namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>A trial saw the machine break its contract.</summary>
internal sealed class TrialFailedException(string message, Exception? cause = null) : Exception(message, cause)
{
    public static void RequireSame(TrialOutcome actual, TrialOutcome expected, string when, object operation, string advice)
    {
        if (!actual.IsSameAs(expected))
        {
            throw Differs(actual, expected, when, operation, advice);
        }
    }

    public static TrialFailedException Differs(TrialOutcome actual, TrialOutcome expected, string when, object operation, string advice) =>
        new($"{when}, {operation} gives {actual} instead of {expected}. {advice}");

    /// <summary>Runs the user's code, where a node would fall back to something else or halt.</summary>
    public static T Guard<T>(string what, string advice, Func<T> run)
    {
        try
        {
            return run();
        }
        catch (Exception fault) when (fault is not (TrialFailedException or OutOfMemoryException))
        {
            throw new TrialFailedException($"{what}: {fault.GetType().Name}: {fault.Message.TrimEnd('.')}. {advice}", fault);
        }
    }
}
