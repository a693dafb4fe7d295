using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Types;

/// <summary>Marks repeated work that may have had other ids, so that <c>HeldCalls</c> holds the calls that follow from it.</summary>
internal static partial class KeyDoubts
{
    /// <param name="outcome">Of a timer or a message.</param>
    public static void Check(Outcome outcome, WorkSource source, ByteString entity, ILogger? logger)
    {
        if (source.RepeatsLegacy)
        {
            RemoveSubjects(outcome);
        }

        if (source.MayRepeat || RepeatedWork.HasDoubt(outcome))
        {
            MarkKeysByOrder(source.MayRepeat ? SendLabels.In(outcome) : SendLabels.In(outcome).Where(static send => send.HeadStartMs != 0));
        }

        bool raisesDoubt = RepeatedWork.HasDoubt(outcome) && HeadStartsOf(outcome).Any(static each => HeadStart.DoubtOf(each) != KeyDoubt.None);
        if (raisesDoubt && logger is not null)
        {
            MayDiffer(logger, entity.ToStringUtf8());
        }
    }

    /// <param name="lengthMs">For how long the former cluster may have gone on, if that exceeds the head start of the cause.</param>
    public static void Mark(Send send, KeyDoubt doubt, ulong lengthMs = 0) =>
        send.HeadStartMs = HeadStart.Combine(send.HeadStartMs, HeadStart.InDoubt(doubt, lengthMs));

    /// <inheritdoc cref="Mark(Send, KeyDoubt, ulong)"/>
    public static void Mark(TimerRow timer, KeyDoubt doubt, ulong lengthMs = 0) =>
        timer.HeadStartMs = HeadStart.Combine(timer.HeadStartMs, HeadStart.InDoubt(doubt, lengthMs));

    private static IEnumerable<ulong> HeadStartsOf(Outcome outcome) =>
        SendLabels.In(outcome).Select(static send => send.HeadStartMs).Concat(outcome.Timers.Select(static timer => timer.HeadStartMs));

    /// <summary>A subject was part of the key only if the former cluster did the work after its own upgrade.</summary>
    private static void RemoveSubjects(Outcome outcome)
    {
        foreach (Send send in SendLabels.In(outcome).Where(static send => send.Subject != ""))
        {
            send.Subject = "";
            Mark(send, KeyDoubt.Release);
        }
    }

    /// <summary>Equal requests may swap their keys without harm.</summary>
    private static void MarkKeysByOrder(IEnumerable<Send> repeated)
    {
        IEnumerable<Send> ambiguous = repeated.Where(IsRequestWithoutSubject)
            .GroupBy(static send => (send.Cause, SendLabels.LabelOf(send)))
            .Where(static alike => alike.DistinctBy(static send => send.Message.Json).Skip(1).Any())
            .SelectMany(static alike => alike);
        foreach (Send send in ambiguous)
        {
            Mark(send, KeyDoubt.Order);
        }
    }

    private static bool IsRequestWithoutSubject(Send send) =>
        send is { HasCancel: false, Subject: "" } && !StepSignal.IsName(send.Message.Name) && !JobMessages.IsPassedOver(send.Message);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Entity} repeats work that may have had other idempotency keys. Any calls that follow from it are held as dead letters, "
            + "and so are its messages if it was put back")]
    private static partial void MayDiffer(ILogger logger, string entity);
}
