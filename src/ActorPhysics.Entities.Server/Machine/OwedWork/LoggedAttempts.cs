using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// The starts, checkpoints and ends of attempts that belong to a process. See docs/design/attempts.md.
/// Invariant: a call has at most one such attempt, and only a settlement that names it ends it.
/// </summary>
internal static class LoggedAttempts
{
    /// <summary>Applies a start or a checkpoint. Returns true if the settlement is an end that counts, and the caller then stores the lane.</summary>
    public static bool Admit(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane, Settlement settlement)
    {
        switch (settlement.Kind)
        {
            case SettlementKind.Start:
                Start(tables, context, key, lane, settlement.Attempt);
                return false;
            case SettlementKind.Checkpoint:
                SaveCheckpoint(tables, context, key, lane, settlement);
                return false;
            case SettlementKind.Done when lane.Head.Running is not null && IsLateSuccess(lane.Head, settlement):
                // The call keeps its lane and its place under a limit until the running attempt has ended.
                lane.Head.LateSuccess = settlement;
                tables.Put(key, lane);
                return false;
            default:
                return TryEnd(context, lane.Head, settlement);
        }
    }

    /// <summary>Whether the attempt still speaks for its call. One whose start is not logged does so only under its own leader.</summary>
    public static bool IsCurrent(OwedItem call, LoggedAttempt attempt, Coordinate now) => attempt.Serial == 0
        ? call.Running is null && call.Attempts + 1 == attempt.Number && HasCurrentToken(attempt, now)
        : attempt.Equals(call.Running);

    /// <summary>Whether an attempt that was given up has succeeded after all, and is the first to do so.</summary>
    public static bool IsLateSuccess(OwedItem call, Settlement end) => call.LateSuccess is null && IsSuccess(end)
        && end.Attempt.Serial <= call.Starts && end.Attempt.Serial != call.Running?.Serial;

    /// <summary>The end that counts for a call whose attempt has ended.</summary>
    public static Settlement TakeBestEnd(OwedItem call, Settlement end)
    {
        Settlement? late = call.LateSuccess;
        call.LateSuccess = null;
        return late is null || (IsSuccess(end) && !end.HasLostReply) ? end : late;
    }

    /// <summary>False if the call has this checkpoint or a later one, or if its entity is erased.</summary>
    public static bool LacksCheckpoint(EntityTables tables, OwedItem call, Settlement checkpoint) =>
        ErasedWork.MarkOf(tables, EntityKeys.EntityOf(checkpoint.Lane.Span), call) == 0
        && (!checkpoint.Attempt.Equals(call.CheckpointBy) || call.CheckpointNumber < checkpoint.CheckpointNumber);

    /// <summary>How a call ends whose last attempt has an unknown outcome.</summary>
    public static Settlement InDoubt(OwedItem call, string reason) => call.Call.AnswerToken == 0
        ? new Settlement { Kind = SettlementKind.Dead, Reason = DeadLetters.Describe(call, reason) }
        : new Settlement { Answer = new ServiceAnswer { Failure = reason } };

    private static bool IsSuccess(Settlement end) =>
        end is { Kind: SettlementKind.Done, Attempt.Serial: > 0 } and ({ Answer: null or { HasBody: true } } or { HasLostReply: true });

    private static bool HasCurrentToken(LoggedAttempt attempt, Coordinate now) =>
        attempt.Group == now.Group.Value && attempt.LeaderEpoch == now.LeaderEpoch.Value;

    private static void Start(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane, LoggedAttempt? attempt)
    {
        OwedItem call = lane.Head;
        if (call is { Running: null, Ending: Ending.None } && attempt?.Serial == call.Starts + 1)
        {
            call.Starts++;
            call.Running = attempt;
            call.IsAtMostOnce |= attempt is { IsLast: true, Number: 1 };
            tables.Tick(context.Time);
            tables.Lanes.Retry(key, lane, time: 0);
        }
    }

    private static void SaveCheckpoint(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane, Settlement checkpoint)
    {
        OwedItem call = lane.Head;
        if (checkpoint.Attempt is { } attempt && IsCurrent(call, attempt, context.Coordinate) && LacksCheckpoint(tables, call, checkpoint))
        {
            call.Checkpoint = checkpoint.Checkpoint;
            call.CheckpointBy = attempt;
            call.CheckpointNumber = checkpoint.CheckpointNumber;
            tables.Put(key, lane);
        }
    }

    private static bool TryEnd(in ApplyContext context, OwedItem call, Settlement end)
    {
        if (!Equals(end.Attempt, call.Running) && !IsLateSuccess(call, end))
        {
            return false;
        }

        // A destination that refuses the current token too would otherwise be called for ever.
        if (end is { IsFenced: true, Attempt: { } attempt } && !HasCurrentToken(attempt, context.Coordinate))
        {
            end.Kind = SettlementKind.Retry;
            end.Attempts = call.Attempts;
            end.RetryAt = 0;
        }

        call.Running = null;
        if (end.Kind != SettlementKind.Retry || call.LateSuccess is not null)
        {
            call.Checkpoint = ByteString.Empty;
        }

        return true;
    }
}
