using System.Collections.Concurrent;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Types;

/// <summary>Logs once for each kind of call whose idempotency keys depend on its place in a handler or a loop. Thread-safe.</summary>
internal sealed partial class SubjectWarnings
{
    private readonly ConcurrentDictionary<(string Type, string Request), bool> _logged = [];
    private readonly ConcurrentDictionary<(string Type, string Request), bool> _loggedLoops = [];
    private readonly ConcurrentDictionary<string, bool> _loggedSkips = [];

    /// <param name="outcome">Of a timer or a message, which a restore may repeat.</param>
    public void Check(Outcome outcome, EntityType type, ILogger? logger)
    {
        if (outcome.SkipsPeriods && logger is not null && _loggedSkips.TryAdd(type.Name, true))
        {
            KeysFollowPeriods(logger, type.Name);
        }

        if (outcome.Sends.Count < 2 || logger is null)
        {
            return;
        }

        HashSet<(string Destination, string Request, ByteString Cause)> seen = [];
        foreach (Send call in outcome.Sends.Where(static send => send is { HasDestination: true, Subject: "" }))
        {
            if (!seen.Add((call.Destination, call.Message.Name, call.Cause)) && _logged.TryAdd((type.Name, call.Message.Name), true))
            {
                KeysFollowOrder(logger, type.Name, call.Destination, call.Message.Name);
            }
        }
    }

    /// <param name="round">The cause of a step that a process runs in a loop, and that requests can bring about before its delay.</param>
    public void CheckRound(Outcome outcome, ByteString round, EntityType type, ILogger logger)
    {
        foreach (Send call in outcome.Sends)
        {
            if (call is { HasDestination: true, Subject: "" } && call.Cause == round && _loggedLoops.TryAdd((type.Name, call.Message.Name), true))
            {
                KeysFollowRounds(logger, type.Name, call.Destination, call.Message.Name);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Type}/{Id} may have begun these calls or children before a restore or put-back, and their idempotency keys follow from their "
            + "places. If its list was another one then, compare them with the providers' records. Let the requests implement IHasSubject")]
    public static partial void RepeatsFanOut(ILogger logger, string type, string id);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A handler of '{Type}' makes several calls to '{Destination}' ({Request}) whose idempotency keys follow from their order. A "
            + "restore cannot tell which had which key, and holds them if they differ. Let the request implement IHasSubject")]
    private static partial void KeysFollowOrder(ILogger logger, string type, string destination, string request);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The process '{Type}' calls '{Destination}' ({Request}) in a loop whose idempotency keys follow from the round. After a restore, a "
            + "round has its former key even if it finds other work, which a provider then ignores. Let the request implement IHasSubject")]
    private static partial void KeysFollowRounds(ILogger logger, string type, string destination, string request);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Timers of '{Type}' have skipped periods that may have run before a restore or put-back, so the calls that follow from them are "
            + "held as dead letters. Check these entities' states, and run 'actorphysics entities confirm'. If that work may be done twice "
            + "without harm, put [MaySkipPeriods] on the timer's message")]
    private static partial void KeysFollowPeriods(ILogger logger, string type);
}
