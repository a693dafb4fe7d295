using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Wire.Machines;

/// <summary>The keys under which calls are limited. They need <see cref="EntityRequests.LongCallsVersion"/>.</summary>
internal static class LimitKeys
{
    public static bool AreIn(Outcome outcome) => (outcome.Sends.Count > 0 && outcome.Sends.Any(HasKey))
        || outcome.PutBack?.Awaited.Any(static work => HasKey(work.Send)) == true;

    public static void RemoveFrom(Outcome outcome)
    {
        foreach (Send send in outcome.Sends.Concat(outcome.PutBack?.Awaited.Select(static work => work.Send) ?? []))
        {
            send.LimitKey = "";
        }
    }

    private static bool HasKey(Send send) => send.LimitKey.Length > 0;
}
