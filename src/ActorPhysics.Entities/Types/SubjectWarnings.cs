using System.Collections.Concurrent;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Types;

/// <summary>Logs once for each kind of call whose idempotency keys depend on the order in which a handler makes it. Thread-safe.</summary>
internal sealed partial class SubjectWarnings
{
    private readonly ConcurrentDictionary<(string Type, string Request), bool> _logged = [];

    /// <param name="outcome">Of a timer or a message, which a restore may repeat.</param>
    public void Check(Outcome outcome, EntityType type, ILogger? logger)
    {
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
}
