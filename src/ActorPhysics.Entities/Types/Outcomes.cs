using ActorPhysics.Client;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Services;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>Translates between stored outcomes and what handlers and callers see.</summary>
internal static class Outcomes
{
    private const int LongestReason = 2000;

    // Below this, the feed's second row for a patch costs more than the state.
    private const int MinPatchedBytes = 512;

    public static CallReply KeyReused => ReplyOf(new EntityException(EntityFailure.KeyReused, "The idempotency key was used for another request."));

    public static bool HasEffect(this Outcome outcome) =>
        outcome is not { ChangeCase: Outcome.ChangeOneofCase.None, CancelsCalls: false, PutBack: null, Steering: Steering.None, Settles: null }
        || outcome is { KeepsReceipt: true } or { ReleasesAnswers: not null } or { Resends: not null } or { Missed: not null }
        || outcome is not { SkipsPeriods: false, MadeUpThrough: 0, AddsSkipped: false, HasStateClock: false, ImportedAsOf: 0 }
        || outcome.Timers.Count + outcome.Sends.Count + outcome.Collections.Count + outcome.Events.Count + outcome.ChangedTogether.Count > 0;

    public static ByteString StateAfter(this Outcome outcome, ByteString before) => outcome.ChangeCase == Outcome.ChangeOneofCase.None ? before : outcome.State;

    /// <summary>
    /// Gives the outcome the best form that a shard's version takes: with a patch for its state, or without traces and what only a repair needs.
    /// </summary>
    /// <param name="before">The state that it follows.</param>
    public static void FitTo(this Outcome outcome, int machineVersion, ByteString before)
    {
        for (int i = 0; i < outcome.Timers.Count && machineVersion < EntityRequests.SchedulerVersion; i++)
        {
            outcome.Timers[i].SetAt = 0;
        }

        outcome.FitSendsTo(machineVersion);
        if (machineVersion < EntityRequests.EventsVersion)
        {
            foreach (Message? message in outcome.Timers.Select(timer => timer.Message).Concat(outcome.Sends.Select(send => send.Message)))
            {
                message.DropMereTrace();
            }
        }

        if (machineVersion >= EntityRequests.PatchVersion && outcome.State.Length >= MinPatchedBytes && !outcome.Erases
            && StatePatch.TryCreate(before.Span, outcome.State.Span, outcome.State.Length / 2) is { } patch)
        {
            outcome.Patch = UnsafeByteOperations.UnsafeWrap(patch);
        }
    }

    /// <summary>A shard without tombstones takes no marks of erased work, and one before version 13 takes no causes.</summary>
    public static void FitSendsTo(this Outcome outcome, int machineVersion)
    {
        for (int i = 0; i < outcome.Sends.Count && machineVersion < EntityRequests.TombstoneVersion; i++)
        {
            outcome.Sends[i].AfterErasure = 0;
        }

        if (machineVersion < EntityRequests.LongCallsVersion && LimitKeys.AreIn(outcome))
        {
            LimitKeys.RemoveTenantsFrom(outcome);
        }

        if (machineVersion < EntityRequests.KeptStateVersion && RepeatedWork.IsIn(outcome))
        {
            RepeatedWork.RemoveFrom(outcome);
        }

        if (machineVersion < EntityRequests.KeptLettersVersion && LetterMarks.AreIn(outcome))
        {
            LetterMarks.RemoveFrom(outcome);
        }

        if (machineVersion < EntityRequests.SafeDefaultsVersion && OwedMarks.AreIn(outcome))
        {
            OwedMarks.RemoveFrom(outcome);
        }

        CallBodies.FitTo(outcome, machineVersion);
    }

    public static CallReply ReplyOf(Exception fault)
    {
        string place = fault.Data[StepRunner.FailedStepKey] is string step ? $" in the step {step}" : "";
        string reason = fault is RefusedException or EntityException ? fault.Message : $"{fault.GetType().Name}{place}: {fault.Message}";
        EntityFailure failure = (fault as EntityException)?.Failure ?? EntityFailure.HandlerFailed;
        return new CallReply
        {
            Kind = fault is RefusedException ? ReplyKind.Refused : ReplyKind.Failed,
            Failure = fault switch
            {
                RefusedException { IsFromFilter: true } => FilterRefusals.Flag,
                RefusedException { IsValueTaken: true } => UniqueValues.TakenCode,
                _ => (uint)failure,
            },
            Reason = reason[..Math.Min(reason.Length, LongestReason)],
        };
    }

    /// <summary>Returns the reply's value, or throws what the handler threw.</summary>
    /// <param name="codec">Null if there is no value.</param>
    public static object? Unwrap(this CallReply reply, ValueCodec? codec)
    {
        if (reply.Kind != ReplyKind.Done)
        {
            bool isValueTaken = reply.Failure == UniqueValues.TakenCode;
            throw reply.Kind == ReplyKind.Refused
                ? new RefusedException(reply.Reason) { IsReply = true, IsFromFilter = FilterRefusals.IsOne(reply), IsValueTaken = isValueTaken }
                : new EntityException((EntityFailure)reply.Failure, reply.Reason);
        }

        try
        {
            return reply.IsErased && codec is not null
                ? throw new EntityException(EntityFailure.IncompatibleState, "Its reply has been erased.")
                : codec?.Decode(reply.Json.Span);
        }
        catch (EntityException unreadable)
        {
            throw new UnreadableReplyException(unreadable);
        }
    }

    internal sealed class UnreadableReplyException(Exception cause) : RequestException($"The call took effect. {cause.Message}", cause)
    {
        public override bool MayHaveTakenEffect => true;
    }
}
