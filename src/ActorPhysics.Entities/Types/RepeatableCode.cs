namespace ActorPhysics.Entities.Types;

/// <summary>Marks user code that may run again or be discarded. A direct call from there could take effect twice, or without its cause.</summary>
internal static class RepeatableCode
{
    public const string Handler = "A handler may run more than once, so it cannot call an entity directly. Use Send, or a transaction in the caller.";
    public const string Transaction = "A transaction may run more than once, so it cannot call an entity directly. Use the Get of the transaction.";

    private static readonly AsyncLocal<string?> Advice = new();

    /// <summary>Holds until the calling async method returns.</summary>
    public static void Enter(string advice) => Advice.Value = advice;

    public static void RequireOutside()
    {
        if (Advice.Value is { } advice)
        {
            throw new InvalidOperationException(advice);
        }
    }
}
