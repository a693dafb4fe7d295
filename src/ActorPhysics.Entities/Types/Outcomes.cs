using ActorPhysics.Client;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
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
        || outcome.Replaces is not null || outcome.ChangesOthers
        || outcome is not { SkipsPeriods: false, MadeUpThrough: 0, AddsSkipped: false, HasStateClock: false, ImportedAsOf: 0 }
        || outcome.Timers.Count + outcome.Sends.Count + outcome.Collections.Count + outcome.Events.Count + outcome.ChangedTogether.Count > 0;

    public static ByteString StateAfter(this Outcome outcome, ByteString before) => outcome.ChangeCase == Outcome.ChangeOneofCase.None ? before : outcome.State;

    /// <summary>Gives the outcome the form in which it is logged, with a patch for its state if that is shorter.</summary>
    /// <param name="before">The state that it follows.</param>
    public static void FitTo(this Outcome outcome, int machineVersion, ByteString before)
    {
        outcome.FitSendsTo(machineVersion);
        if (outcome.State.Length >= MinPatchedBytes && !outcome.Erases
            && StatePatch.TryCreate(before.Span, outcome.State.Span, outcome.State.Length / 2) is { } patch)
        {
            outcome.Patch = UnsafeByteOperations.UnsafeWrap(patch);
        }
    }

    /// <summary>A shard with a replica of release 0.6.0 refuses the marks that were added since.</summary>
    public static void FitSendsTo(this Outcome outcome, int machineVersion)
    {
        if (machineVersion < EntityVersions.Release07 && OwedMarks.AreIn(outcome))
        {
            OwedMarks.RemoveFrom(outcome);
        }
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
                RefusedException { Kind: not RefusalKind.Other and var kind } => (uint)kind,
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
            var kind = Enum.IsDefined((RefusalKind)reply.Failure) ? (RefusalKind)reply.Failure : RefusalKind.Other;
            throw reply.Kind == ReplyKind.Refused
                ? new RefusedException(reply.Reason) { IsReply = true, IsFromFilter = FilterRefusals.IsOne(reply), Kind = kind }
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
