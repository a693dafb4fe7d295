using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.States;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>Applies the valid commands of the <c>entities</c> machine.</summary>
internal static class EntityCommands
{
    /// <summary>Safety rests on this check alone, however many activations an entity has.</summary>
    /// <param name="passesFreeze">Whether it is an erasure that a restore repeats.</param>
    public static Verdict Check(
        EntityTables tables, ReadOnlySpan<byte> entity, EntityRow row, Commit commit, bool passesFreeze = false)
    {
        if (!passesFreeze && !Members.Admits(tables, entity, commit))
        {
            return Verdict.Conflict;
        }

        for (int i = 0; i < commit.Outcomes.Count; i++)
        {
            Origin? origin = commit.Outcomes[i].Origin;
            if (origin is { TimerToken: not 0 } && TimerRows.FindAwaited(tables, entity, origin) is null)
            {
                return Verdict.TimerGone;
            }

            if (origin is not null && ReceiptTable.FirstReply(tables, entity, row, origin, out _) is not null)
            {
                return Verdict.Conflict;
            }

            if (commit.Outcomes[i].PutBack is { IsStaged: true } back && back.Token != PutBacksFeature.TokenOf(tables, entity))
            {
                return Verdict.Conflict;
            }
        }

        bool wasErased = commit.HasExpectedErasure && commit.ExpectedErasure != Tombstones.ClockOf(tables, entity);
        return wasErased ? Verdict.Conflict : CheckVersion(row, commit);
    }

    /// <summary>True only if the commit would succeed now. It changes nothing.</summary>
    public static bool WillCommit(EntityTables tables, ReadOnlySpan<byte> entity, Commit commit)
    {
        try
        {
            bool hasPatch = commit.Outcomes.Any(static each => each.HasPatch);
            EntityRow row = hasPatch ? tables.Rows.ReadForCommit(entity) : tables.Rows.ReadHead(entity);
            return commit.Outcomes is [{ Settles: null }, ..] && Check(tables, entity, row, commit) == Verdict.Done
                && TryExpandPatches(row, commit, tables.Rows.Memory, out _);
        }
        finally
        {
            tables.Rows.Memory.Release();
        }
    }

    /// <returns><see cref="Verdict.Unspecified"/> if a patch does not fit its state, or the patches give too much.</returns>
    public static Verdict Commit(EntityTables tables, in ApplyContext context, ByteString key, Commit commit)
    {
        try
        {
            return Commit(tables, context, key, tables.Rows.ReadForCommit(key.Span), commit);
        }
        finally
        {
            tables.Rows.Memory.Release();
        }
    }

    private static Verdict Commit(EntityTables tables, in ApplyContext context, ByteString key, EntityRow row, Commit commit)
    {
        ReadOnlySpan<byte> entity = key.Span;

        // A commit without outcomes only declares indexes. While a transaction is undecided, its lock holds the version, but neither the horizon of
        // receipts nor the token of a timer.
        Verdict verdict = commit.Outcomes.Count == 0 ? Verdict.Done
            : context.IsDecided ? CheckVersion(row, commit)
            : Check(tables, entity, row, commit, passesFreeze: context.MachineVersion < EntityVersions.Release07);
        if (verdict != Verdict.Done)
        {
            return verdict;
        }

        if (!TryExpandPatches(row, commit, tables.Rows.Memory, out ByteString?[]? patches))
        {
            return Verdict.Unspecified;
        }

        var write = new EntityWrite(tables, context, key, row, commit);
        if (!EarlyAnswers.TryAdmit(write, out EarlyAnswers.Head? answered))
        {
            return Verdict.Conflict;
        }

        foreach (Feature feature in Feature.All)
        {
            feature.BeforeCommit(write);
        }

        answered?.Remove(write);
        ByteString before = row.State;
        for (int i = 0; i < commit.Outcomes.Count; i++)
        {
            Apply(write, i, patches?[i]);
        }

        foreach (Feature feature in Feature.All)
        {
            feature.AfterCommit(write, before);
        }

        ReceiptTable.SaveRow(tables, entity, row);
        SettleCommand.ApplyHandled(write);
        foreach (Feature feature in Feature.All)
        {
            feature.Expire(write);
        }

        tables.Save();
        return Verdict.Done;
    }

    /// <summary>
    /// Stores a refusal as the receipt of a message, unless it has one. A message that is given up then has certainly not taken effect.
    /// </summary>
    /// <param name="reason">For a leader that attempts the message again, because the former one could not store its dead letter.</param>
    public static Verdict Close(EntityTables tables, in ApplyContext context, ByteString key, Origin message, string reason)
    {
        if (Members.IsFrozen(tables, key.Span))
        {
            return Verdict.Frozen;
        }

        EntityRow row = tables.Rows.ReadHead(key.Span);
        if (ReceiptTable.FirstReply(tables, key.Span, row, message, out _) is { } first)
        {
            return first.Kind switch
            {
                ReplyKind.Done => Verdict.Conflict,
                ReplyKind.TooOld => Verdict.TooOld,
                _ => Verdict.Done,
            };
        }

        // The reason may quote data that has been erased.
        bool isErased = Tombstones.Find(tables, key.Span) is not null;
        var refusal = new CallReply { Kind = ReplyKind.Refused, Reason = reason.Length == 0 || isErased ? DeadLetters.UnknownReason : reason };

        // A later leader of the sender has only this receipt.
        refusal.Failure = isErased && context.MachineVersion >= EntityVersions.Release06 ? KeptLetters.RefusedByErased : 0;
        bool takesClock = context.MachineVersion >= EntityVersions.Release06;
        if (takesClock)
        {
            tables.NoteEpoch(context);
        }

        ReceiptTable.Record(tables, key.Span, row, message, refusal, context);
        if (takesClock)
        {
            tables.Save();
        }

        return Verdict.Done;
    }

    private static Verdict CheckVersion(EntityRow row, Commit commit) => row.Version == commit.ExpectedVersion ? Verdict.Done : Verdict.Conflict;

    /// <summary>Gives each outcome with a patch its whole state.</summary>
    /// <param name="patches">By outcome; null if none has one.</param>
    private static bool TryExpandPatches(EntityRow row, Commit commit, CommitMemory memory, out ByteString?[]? patches)
    {
        patches = null;
        ByteString state = row.State;
        long room = EntityRequests.MaxPatchedBytes;
        for (int i = 0; i < commit.Outcomes.Count; i++)
        {
            Outcome outcome = commit.Outcomes[i];
            if (outcome.HasPatch)
            {
                room -= StatePatch.LengthOf(outcome.Patch.Span);
                if (room < 0 || StatePatch.TryApply(state.Span, outcome.Patch.Span, memory) is not { } whole)
                {
                    return false;
                }

                (patches ??= new ByteString?[commit.Outcomes.Count])[i] = outcome.Patch;
                outcome.State = UnsafeByteOperations.UnsafeWrap(whole);
            }

            state = outcome.ChangeCase == Outcome.ChangeOneofCase.None ? state : outcome.State;
        }

        return true;
    }

    private static void Apply(in EntityWrite write, int place, ByteString? patch)
    {
        Outcome outcome = write.Commit.Outcomes[place];
        RepeatedTimers.HoldIfInDoubt(write, outcome);
        bool queuesWork = outcome.Timers.Count + outcome.Sends.Count > 0 || outcome.ReleasesAnswers is not null;
        OutcomeIds? ids = write.Context.MachineVersion >= EntityVersions.Release04 && queuesWork ? IdsOf(write, outcome) : null;
        ChildErasuresFeature.KeepChildren(write, outcome);
        if (outcome.Erases)
        {
            ErasuresFeature.Begin(write, outcome);
        }

        if (outcome is { Origin: { } origin, Reply: { } reply })
        {
            Conclude(write, outcome, origin, reply);
        }

        UnsentMessages.NoteRepair(write, outcome);
        if (outcome.PutBack is { AsOf: not 0 and var asOf })
        {
            StepRequestsFeature.Undo(write, asOf);
        }

        if (outcome.HasState || IsSeenAsDeletion(write, place))
        {
            ChangeState(write, outcome, patch);
        }

        UnsentAnswers? held = outcome.ReleasesAnswers is { } release ? HeldAnswers.Detach(write, release) : null;
        foreach (Feature feature in outcome.Deleted || outcome.Erases ? Feature.All : [])
        {
            feature.OnDelete(write);
        }

        foreach (Feature feature in outcome.PutBack is null ? [] : Feature.All)
        {
            feature.OnPutBack(write, outcome.PutBack!);
        }

        foreach (Feature feature in Feature.All)
        {
            feature.OnOutcome(write, outcome, ids);
        }

        if (held is not null)
        {
            var late = new OutcomeIds(write.Context, cause: null, ids?.HeadStartMs ?? 0, ids?.FirstRun);
            HeldAnswers.SendPage(write.Tables, write.Context, write.Key, held, outcome.Erases ? ErasedAnswers.Answered : 0, late);
        }
    }

    /// <summary>Ends the call, message or timer that the handler was given, so that it takes effect once.</summary>
    private static void Conclude(in EntityWrite write, Outcome outcome, Origin origin, CallReply reply)
    {
        ReceiptKind kind = outcome.KeepsReceipt ? ReceiptKind.OfStart : ReceiptKind.Expiring;
        ReceiptTable.Record(write.Tables, write.Entity, write.Row, origin, reply, write.Context, kind);
        if (outcome.Missed is { MakeUps.Count: 0 } missed && !EndsTimer(outcome, origin.Timer)
            && TimerRows.FindAwaited(write.Tables, write.Entity, origin) is { } timer)
        {
            PeriodRecords.NoteMissed(write.Tables, write.Context, write.Entity, timer, missed);
        }

        if (origin.TimerToken != 0 && (!write.Context.IsDecided || TimerRows.FindAwaited(write.Tables, write.Entity, origin) is not null))
        {
            TimerRows.Complete(write.Tables, write.Context, write.Entity, origin.Timer, outcome.NextDue, outcome);
        }
    }

    /// <summary>A firing that stops its timer's repeats would have done so on time too, so no later period was owed.</summary>
    private static bool EndsTimer(Outcome outcome, string name) => outcome.Deleted || outcome.Erases
        || outcome.Timers.LastOrDefault(timer => timer.Name == name) is { PeriodMs: 0, Schedule: null };

    /// <summary>Watchers do not see a deletion that the same transaction undoes. Only a transaction's outcomes lack a reply.</summary>
    private static bool IsSeenAsDeletion(in EntityWrite write, int place)
    {
        Outcome outcome = write.Commit.Outcomes[place];
        return outcome.Deleted && write.Row.Version != 0
            && (outcome.Reply is not null || !write.Commit.Outcomes.Skip(place).Any(static later => later.HasState));
    }

    private static void ChangeState(in EntityWrite write, Outcome outcome, ByteString? patch)
    {
        EntityRow row = write.Row;

        // The feed reads a large first state from its row, which halves what new data writes.
        bool isMarked = patch is not null
            || (row.State.IsEmpty && outcome is { IsRewrite: false, State.Length: >= EntityRows.MinBaseBytes }
                && write.Context.MachineVersion >= EntityVersions.Release05);
        PastStates.BeforeChange(write.Tables, write.Entity, row, patch, isMarked);
        row.State = outcome.State;
        row.Version = outcome.Deleted ? 0 : write.Commit.Version;
        if (!outcome.IsRewrite)
        {
            row.ChangedAt = ChangeFeed.Add(write.Tables, write.Context, write.Entity, isMarked ? PastStates.Mark : row.State.Span);
        }
    }

    private static OutcomeIds IdsOf(in EntityWrite write, Outcome outcome)
    {
        EntityTables tables = write.Tables;
        ReadOnlySpan<byte> entity = write.Entity;
        TimerRow? timer = outcome.Origin is { TimerToken: not 0 } firing ? TimerRows.FindAwaited(tables, entity, firing) : null;
        (ByteString? cause, ulong headStart, TimeRange? firstRun) = outcome.Origin switch
        {
            _ when timer is not null => (EffectIds.OfFiring(entity, timer), ShardHeadStarts.OfFiring(tables, timer, write.Context), timer.FirstRun),
            { Caller: 0 } origin => (EffectIds.OfReceipt(origin.Receipt), origin.HeadStartMs, origin.FirstRun),
            _ => default,
        };
        return new OutcomeIds(write.Context, cause, headStart, FirstRuns.OfOutcome(tables, entity, outcome, firstRun))
        {
            StepRequests = StepRequestLog.Of(write, outcome, isOfClient: cause is null),
            Skipped = timer is null ? null : SkippedPeriods.After(tables, write.Context, entity, timer, outcome),
        };
    }
}
