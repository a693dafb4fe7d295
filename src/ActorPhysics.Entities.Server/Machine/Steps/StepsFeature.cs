using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Steps;

/// <summary>
/// Notes when the answers to a step arrive, so that a process can tell which wait ended first before it has handled any.
/// Invariant: the answer of each note is queued, is a dead letter, or follows from a call that is ending. See docs/design/processes.md.
/// </summary>
internal sealed class StepsFeature : Feature
{
    // It decides replicated state, so it cannot change. A further answer counts from when it is handled.
    private const int MaxAnswers = 1024;

    public override Table[] Tables =>
        [Table.BesideState(EntityTable.StepAnswers, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing)
            .Rewound()];

    public static bool IsAnswer(OwedItem item) => item is { Queue: OwedQueues.Messages, Call.Message: { StepTag: not 0, Answer: not null } };

    public static bool EntersStep(Outcome outcome) =>
        outcome.Events.Count > 0 && outcome.Events.Any(static each => each.Name == StepItems.EnteredEvent);

    public static bool IsNoted(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item) =>
        IsAnswer(item) && NoteOf(Find(tables, entity), item) is not null;

    public static WaitEnds Read(EntityTables tables, ByteString entity)
    {
        WaitEnds ends = Find(tables, entity.Span);

        // An answer that arrived under an earlier version has no note.
        if (tables.Lanes.Find(OwedKeys.MessageLane(entity.Span, entity.Span))?.Head is { IsUndone: false } head && IsAnswer(head)
            && ends.Answers.Count < MaxAnswers && NoteOf(ends, head) is null)
        {
            ends.Answers.Insert(0, new StepAnswer { Tag = head.Call.Message.StepTag, Time = head.Since });
        }

        if (TimerRows.Find(tables, entity.Span, StepItems.DelayTimer) is { } delay
            && !StepTimeouts.IsRewound(tables, entity.Span, delay))
        {
            ends.DelayDue = delay.Due;
        }

        if (TimerRows.Find(tables, entity.Span, StepItems.CheckTimer) is { } check)
        {
            ends.CheckSetAt = check.Token >> StreamRequests.ClockCounterBits;
        }

        return ends;
    }

    /// <summary>Notes the end of a request if a step has made it. A deadline counts from its own time, even if the shard was down then.</summary>
    /// <returns>Whether it had a note already. Later answers may then wait for its answer, which must not queue behind them.</returns>
    public static bool NoteEnd(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem request)
    {
        if (request is not { IsUndone: false, Call.Message.StepTag: not 0 } || context.MachineVersion < EntityVersions.Release06
            || tables.Rows.ReadHead(entity).Version == 0)
        {
            return false;
        }

        WaitEnds ends = Find(tables, entity);
        bool isNoted = NoteOf(ends, request) is not null;
        if (!isNoted && ends.Answers.Count < MaxAnswers)
        {
            ulong time = Math.Min(context.Time.UnixMilliseconds, request.Deadline == 0 ? ulong.MaxValue : request.Deadline);
            time = RepeatedWaits.TimeOfAnswer(tables, context, entity, request, time);
            ends.Answers.Add(new StepAnswer { Tag = request.Call.Message.StepTag, Time = time });
            tables.Put(KeyOf(entity), ends);
        }

        return isNoted;
    }

    /// <summary>Removes the note of an item that was handled or dropped.</summary>
    public static void Forget(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item)
    {
        if (item is not { IsUndone: false, Call.Message.StepTag: not 0 })
        {
            return;
        }

        WaitEnds ends = Find(tables, entity);
        if (NoteOf(ends, item) is not { } note)
        {
            return;
        }

        ends.Answers.Remove(note);
        if (ends.Answers.Count == 0)
        {
            tables.Store.Delete(KeyOf(entity));
        }
        else
        {
            tables.Put(KeyOf(entity), ends);
        }
    }

    public override void OnDelete(in EntityWrite write) => Clear(write);

    /// <summary>All answers so far are late for a new step.</summary>
    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        if (EntersStep(outcome))
        {
            Clear(write);
        }
    }

    private static void Clear(in EntityWrite write)
    {
        byte[] key = KeyOf(write.Entity);
        if (write.Tables.Store.TryGet(key, out _))
        {
            write.Tables.Store.Delete(key);
        }
    }

    private static StepAnswer? NoteOf(WaitEnds ends, OwedItem item) => ends.Answers.FirstOrDefault(each => each.Tag == item.Call.Message.StepTag);

    private static WaitEnds Find(EntityTables tables, ReadOnlySpan<byte> entity) => tables.Find(KeyOf(entity), WaitEnds.Parser) ?? new WaitEnds();

    public static byte[] KeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.StepAnswers, .. entity];
}
