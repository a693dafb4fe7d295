using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Actors.StateMachines.Streams;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>Applies the valid commands of the <c>entities</c> machine.</summary>
internal static class EntityCommands
{
    // Each outcome adds at most one row to sweep.
    private const int SweptPerOutcome = 4;

    /// <summary>Safety rests on this check alone, however many activations an entity has.</summary>
    public static Verdict Check(EntityTables tables, ReadOnlySpan<byte> entity, EntityRow row, Commit commit)
    {
        for (int i = 0; i < commit.Outcomes.Count; i++)
        {
            Origin? origin = commit.Outcomes[i].Origin;
            if (origin is { TimerToken: not 0 } && TimerRows.FindAwaited(tables, entity, origin) is null)
            {
                return Verdict.TimerGone;
            }

            if (origin is not null && Receipts.FirstReply(tables, entity, row, origin, out _) is not null)
            {
                return Verdict.Conflict;
            }
        }

        return CheckVersion(row, commit);
    }

    /// <returns><see cref="Verdict.Unspecified"/> if a patch does not fit its state, or the patches give too much.</returns>
    public static Verdict Commit(EntityTables tables, in ApplyContext context, ByteString key, Commit commit)
    {
        ReadOnlySpan<byte> entity = key.Span;
        EntityRow row = tables.RowOf(entity);

        // A commit without outcomes only declares indexes. While a transaction is undecided, its lock holds the version, but neither the horizon of
        // receipts nor the token of a timer.
        Verdict verdict = commit.Outcomes.Count == 0 ? Verdict.Done
            : context.IsDecided ? CheckVersion(row, commit)
            : Check(tables, entity, row, commit);
        if (verdict != Verdict.Done)
        {
            return verdict;
        }

        if (!TryExpandPatches(row, commit, out ByteString?[]? patches))
        {
            return Verdict.Unspecified;
        }

        tables.AdvanceHorizon(context.Time);
        if (context.MachineVersion >= EntityRequests.SchedulerVersion)
        {
            tables.SkipLongLag();
        }

        for (int i = 0; i < commit.Indexes.Count; i++)
        {
            IndexRows.Declare(tables, entity, commit.Indexes[i]);
        }

        for (int i = 0; i < commit.OrderedIndexes.Count; i++)
        {
            IndexRows.Declare(tables, entity, commit.OrderedIndexes[i]);
        }

        for (int i = 0; i < commit.DroppedIndexes.Count; i++)
        {
            IndexRows.Drop(tables, entity, commit.DroppedIndexes[i]);
        }

        if (context.MachineVersion >= StateStamp.MachineVersion && StampRows.AreWantedBy(commit))
        {
            IndexRows.Declare(tables, entity, StateStamp.IndexName);
        }

        ByteString before = row.State;
        for (int i = 0; i < commit.Outcomes.Count; i++)
        {
            Apply(tables, context, key, row, commit, i, patches?[i]);
        }

        // Only a faulty client gives items to an entity that it does not store.
        if (row.State.IsEmpty)
        {
            ItemRows.DropAll(tables, entity, row);
        }

        if (before.IsEmpty != row.State.IsEmpty)
        {
            tables.ChangeType(entity).Entities += before.IsEmpty ? 1 : -1;
        }

        if ((context.MachineVersion >= EntityRequests.PatchVersion || row.HasEdits) && before != row.State)
        {
            tables.Rows.PlaceState(entity, row);
        }

        IndexRows.Update(tables, entity, before.Span, row.State.Span);
        Receipts.SaveRow(tables, entity, row);
        Receipts.Sweep(tables, SweptPerOutcome * commit.Outcomes.Count);
        ChangeFeed.Trim(tables);
        tables.Save();
        return Verdict.Done;
    }

    /// <summary>
    /// Stores a refusal as the receipt of a message, unless it has one. A message that is given up then has certainly not taken effect.
    /// </summary>
    public static Verdict Close(EntityTables tables, in ApplyContext context, ByteString key, Origin message)
    {
        EntityRow row = tables.Rows.ReadHead(key.Span);
        if (Receipts.FirstReply(tables, key.Span, row, message, out _) is { } first)
        {
            return first.Kind switch
            {
                ReplyKind.Done => Verdict.Conflict,
                ReplyKind.TooOld => Verdict.TooOld,
                _ => Verdict.Done,
            };
        }

        Receipts.Record(tables, key.Span, row, message, new CallReply { Kind = ReplyKind.Refused, Reason = "It was given up." }, context);
        return Verdict.Done;
    }

    /// <summary>Before version 3: turns the first answer of another system into a message to the entity that asked.</summary>
    public static Verdict Answer(EntityTables tables, in ApplyContext context, ByteString key, EntityCall answer)
    {
        if (tables.Store.Delete(AwaitedAnswer(key, answer.AnswerToken)))
        {
            Emit(tables, context, key, new Send { Entity = key, Message = answer.Message });
        }

        return Verdict.Done;
    }

    private static Verdict CheckVersion(EntityRow row, Commit commit) => row.Version == commit.ExpectedVersion ? Verdict.Done : Verdict.Conflict;

    /// <summary>Gives each outcome with a patch its whole state.</summary>
    /// <param name="patches">By outcome; null if none has one.</param>
    private static bool TryExpandPatches(EntityRow row, Commit commit, out ByteString?[]? patches)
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
                if (room < 0 || StatePatch.TryApply(state.Span, outcome.Patch.Span) is not { } whole)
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

    private static void Apply(
        EntityTables tables, in ApplyContext context, ByteString key, EntityRow row, Commit commit, int place, ByteString? patch)
    {
        Outcome outcome = commit.Outcomes[place];
        ReadOnlySpan<byte> entity = key.Span;
        OutcomeIds? ids = context.MachineVersion >= EntityRequests.SchedulerVersion && outcome.Timers.Count + outcome.Sends.Count > 0
            ? IdsOf(tables, context, entity, outcome.Origin)
            : null;
        if (outcome.Erases)
        {
            Erasures.Begin(tables, context, entity, row);
        }

        if (outcome is { Origin: { } origin, Reply: { } reply })
        {
            Receipts.Record(tables, entity, row, origin, reply, context);
            if (origin.TimerToken != 0 && (!context.IsDecided || TimerRows.FindAwaited(tables, entity, origin) is not null))
            {
                TimerRows.Complete(tables, entity, origin.Timer, context.Time, outcome.NextDue);
            }
        }

        // Watchers do not see a deletion that the same transaction undoes. Only a transaction's outcomes lack a reply.
        if (outcome.HasState || (outcome.Deleted && row.Version != 0 && (outcome.Reply is not null || !commit.Outcomes.Skip(place).Any(static later => later.HasState))))
        {
            PastStates.BeforeChange(tables, entity, row, patch);
            (row.State, row.Version) = (outcome.State, outcome.Deleted ? 0 : commit.Version);
            ReadOnlySpan<byte> inFeed = patch is null ? row.State.Span : PastStates.Mark;
            row.ChangedAt = outcome.IsRewrite ? row.ChangedAt : ChangeFeed.Add(tables, context, entity, inFeed);
        }

        if (outcome.Deleted)
        {
            TimerRows.CancelAll(tables, entity);
            ItemRows.DropAll(tables, entity, row);
        }

        if (outcome.Erases)
        {
            ItemRows.SweepStep(tables);
        }

        if (outcome.Events.Count > 0)
        {
            EventRows.Add(tables, context, entity, outcome.Events);
        }

        for (int i = 0; i < outcome.Collections.Count; i++)
        {
            ItemRows.Apply(tables, context, entity, row, outcome.Collections[i]);
            row.Version = row.Version == 0 ? 0 : commit.Version;
        }

        for (int i = 0; i < outcome.Timers.Count; i++)
        {
            TimerRow timer = outcome.Timers[i];
            if (ids is not null && timer.Message is not null)
            {
                ClockRepair.UseLogTime(timer, context.Time);
                timer.Cause = ids.Next($"timer\0{timer.Name}");
                timer.FirstDue = timer.PeriodMs > 0 ? timer.Due : 0;
                timer.HeadStartMs = HeadStart.After(ids.HeadStartMs, timer, context.Time);
            }

            TimerRows.Replace(tables, entity, timer, context.Time);
        }

        for (int i = 0; i < outcome.Sends.Count; i++)
        {
            if (ids is null)
            {
                Emit(tables, context, key, outcome.Sends[i]);
            }
            else
            {
                Sends.Add(tables, context, key, row, outcome.Sends[i], ids);
            }
        }
    }

    private static OutcomeIds IdsOf(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, Origin? origin) => origin switch
    {
        { TimerToken: not 0 } when TimerRows.FindAwaited(tables, entity, origin) is { } timer =>
            new(context, EffectIds.OfFiring(entity, timer), HeadStart.Of(tables, timer, context.Time)),
        { Caller: 0 } => new(context, EffectIds.OfReceipt(origin.Receipt), origin.HeadStartMs),
        _ => new(context, cause: null),
    };

    /// <summary>Before version 3, messages and calls go through the group's outbox.</summary>
    private static void Emit(EntityTables tables, in ApplyContext context, ByteString sender, Send send)
    {
        var call = new EntityCall { Key = send.HasEntity ? send.Entity : sender, Message = send.Message };
        if (send.WantsAnswer)
        {
            call.AnswerToken = tables.Tick(context.Time);
            tables.Store.Put(AwaitedAnswer(sender, call.AnswerToken), []);
        }

        string pair = $"{sender.ToStringUtf8()} > {(send.HasEntity ? send.Entity.ToStringUtf8() : send.Destination)}";
        context.Emit(send.HasEntity ? OutboundEffect.EntityDestination : send.Destination, pair, call.ToByteArray());
    }

    public static byte[] AwaitedAnswer(ByteString entity, ulong token) =>
        EntityKeys.Owned(EntityTable.AwaitedAnswers, entity.Span, StreamKeys.Number((long)token));
}
