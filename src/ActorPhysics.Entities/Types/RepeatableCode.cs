using ActorPhysics.Entities.Flows;

namespace ActorPhysics.Entities.Types;

/// <summary>Guards user code that may run again or be discarded. A direct call from there could take effect twice, or without its cause.</summary>
internal static class RepeatableCode
{
    private const string Handler =
        "A handler may run more than once, so it cannot call an entity through a client. Use this.Get or Send.";
    private const string Transaction =
        "A transaction may run more than once, so it cannot call an entity directly. Use the Get of the transaction.";

    public static void RequireOutside()
    {
        if (Flow.Current is { } flow)
        {
            throw new InvalidOperationException(flow.Entity is null ? Transaction : Handler);
        }
    }
}
