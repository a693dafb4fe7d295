using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Types;

/// <summary>
/// Work from before the upgrade is repeated with the keys of release 0.5.0. No backup says what came after it, so the log names the entities for
/// which that choice matters. See docs/design/scheduler.md.
/// </summary>
internal static partial class LegacyKeys
{
    public static void RemoveSubjects(Outcome outcome, WorkSource source, ByteString entity, ILogger? logger)
    {
        if (source.RepeatsLegacy
            && outcome.Sends.SelectMany(send => send.Questions.Append(send)).Where(send => send.Subject != "").ToList() is [_, ..] sends)
        {
            sends.ForEach(send => send.Subject = "");
            Report(logger, entity, "the former cluster did this work after its own upgrade");
        }
    }

    public static void Report(ILogger? logger, ByteString entity, string condition)
    {
        if (logger is not null)
        {
            MayDiffer(logger, entity.ToStringUtf8(), condition);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Entity} repeats work with the idempotency keys of release 0.5.0. If {Condition}, it had other keys, so compare its calls with "
            + "the providers' records")]
    private static partial void MayDiffer(ILogger logger, string entity, string condition);
}
