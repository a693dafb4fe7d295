using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Wire.Machines;

/// <summary>The keys under which calls are limited. They need <see cref="EntityRequests.LongCallsVersion"/>.</summary>
internal static class LimitKeys
{
    public static bool AreIn(Outcome outcome) => (outcome.Sends.Count > 0 && outcome.Sends.Any(HasKey))
        || outcome.PutBack?.Awaited.Any(static work => HasKey(work.Send)) == true;

    /// <summary>A key that the handler has chosen stays, so that the shard refuses the call and does not count it under another key.</summary>
    public static void RemoveTenantsFrom(Outcome outcome)
    {
        foreach (Send send in outcome.Sends.Where(static send => send.IsLimitedByTenant))
        {
            send.LimitKey = "";
            send.IsLimitedByTenant = false;
        }
    }

    private static bool HasKey(Send send) => send.LimitKey.Length > 0 || send.IsLimitedByTenant;
}
