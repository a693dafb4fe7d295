using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>The fields by which work keeps its ids when it is done again.</summary>
internal static class RepeatedWork
{
    /// <summary>Whether it has work whose id is in doubt.</summary>
    public static bool HasDoubt(Outcome outcome) =>
        (outcome.Timers.Count > 0 && outcome.Timers.Any(static timer => timer.HeadStartMs != 0))
        || (outcome.Sends.Count > 0 && outcome.Sends.Any(HasDoubt));

    public static Origin? WithoutFirstRun(Origin? origin) =>
        origin?.FirstRun is null ? origin : new Origin(origin) { FirstRun = null };

    private static bool HasDoubt(Send send) =>
        send.HeadStartMs != 0 || (send.Questions.Count > 0 && send.Questions.Any(HasDoubt));
}
