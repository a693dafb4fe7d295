using System.Collections.Concurrent;
using System.Reflection;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Types;

/// <summary>Logs once for each handler whose repeated work may depend on today's time. Thread-safe.</summary>
internal sealed partial class ClockWarnings
{
    private readonly ConcurrentDictionary<(string Type, string Message, ClockEffect Effect), bool> _logged = [];
    private readonly ConcurrentDictionary<(string Type, string Message), bool> _searched = [];

    /// <summary>Call for repeated work whose handler has read the time. Nothing tells whether a later handler names its work after that.</summary>
    public void Check(Outcome outcome, EntityType type, string message, ClockEffect effect, ILogger? logger)
    {
        if (logger is null || (effect == ClockEffect.None && !HasRequests(outcome, type)) || !_logged.TryAdd((type.Name, message, effect), true))
        {
            return;
        }

        Action<ILogger, string, string> warn = effect switch
        {
            ClockEffect.Changed => RequestsFollowClock,
            ClockEffect.Omitted => ClockOmitsRequests,
            _ => KeysIgnoreClock,
        };
        warn(logger, type.Name, message);
    }

    /// <summary>Call for any repeated work.</summary>
    /// <param name="mayReadOtherClock">Searches the code of an entity's handler for a clock that the runtime cannot move.</param>
    public void CheckOtherClocks(Outcome outcome, EntityType type, string message, Func<Type, MethodInfo, bool> mayReadOtherClock, ILogger? logger)
    {
        if (logger is not null && HasRequests(outcome, type) && _searched.TryAdd((type.Name, message), true)
            && type.FindHandler(message) is { Method: { } method, MayRunTwice: false } && mayReadOtherClock(type.Class, method))
        {
            ReadsOtherClock(logger, type.Name, message);
        }
    }

    /// <summary>The messages of jobs and schedules name their own causes.</summary>
    private static bool HasRequests(Outcome outcome, EntityType type) => type.Name != ScheduleEntity.TypeName && outcome.Sends.Any(static send =>
        send.HasDestination || (send is { HasEntity: true, Cause.IsEmpty: true, Firing: null } && !JobMessages.IsContinuation(send.Message)));

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "'{Type}' handles {Message} again after a restore or put-back, and Now makes its requests other ones than the first time. "
            + "The calls that follow from it are held as dead letters. Put the period into the message, or let the requests implement IHasSubject")]
    private static partial void RequestsFollowClock(ILogger logger, string type, string message);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "'{Type}' handles {Message} again after a restore or put-back, and Now makes it leave out a request or timer of the first "
            + "time. Its state lacks that work, so compare it with the providers' records")]
    private static partial void ClockOmitsRequests(ILogger logger, string type, string message);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "'{Type}' reads Now while it handles {Message} again after a restore or put-back. Its own requests have the right idempotency "
            + "keys. If a later handler names a request after that time, compare it with the provider's records")]
    private static partial void KeysIgnoreClock(ILogger logger, string type, string message);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "'{Type}' handles {Message} again after a restore or put-back, and may read another clock than Now, such as DateTime.UtcNow. If "
            + "that decides what its requests are about, they have the wrong idempotency keys: compare them with the providers' records")]
    private static partial void ReadsOtherClock(ILogger logger, string type, string message);
}
