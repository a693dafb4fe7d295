using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Records the requests of one outcome of a process, and compares them with those that a put-back has undone. It marks what
/// <see cref="HeldCalls"/> must hold. Invariant: a repeat replaces the row by label of the request that it repeats, so none counts twice.
/// </summary>
internal sealed class StepRequestLog(EntityWrite write, bool isOfClient)
{
    private readonly PutBackRow? _putBack = PutBacksFeature.Find(write.Tables, write.Entity);

    private EntityTables Tables => write.Tables;

    /// <summary>Null unless the outcome has requests of a step. Call while the entity still has its former state.</summary>
    public static StepRequestLog? Of(in EntityWrite write, Outcome outcome, bool isOfClient)
    {
        if (write.Context.MachineVersion < EntityRequests.StepRequestsVersion || outcome.Sends.Count == 0 || outcome.Erases)
        {
            return null;
        }

        // Neither a step that deletes its process nor the work of a fan-out records an event.
        bool isOfStep = StepsFeature.EntersStep(outcome)
            || ((outcome.Deleted || outcome.Sends.Any(static send => !send.Cause.IsEmpty)) && StepJson.IsWaiting(write.Row.State.Span));
        return isOfStep ? new StepRequestLog(write, isOfClient) : null;
    }

    /// <param name="item">Of the send, before it is queued.</param>
    public void Add(Send send, OwedItem item)
    {
        if (send.Entity == write.Key || send.AfterErasure != 0 || send.Message.Name is ['$', ..] and not StepItems.StartMessage)
        {
            return;
        }

        if (_putBack is not null)
        {
            Compare(send, item, _putBack);
        }

        var request = new StepRequest
        {
            Label = LabelOf(send, send.Subject),
            Clock = Tables.Tick(write.Context.Time),
            FirstTime = item.FirstRun?.From ?? item.Since,
            Doubt = (ulong)HeadStart.DoubtOf(item.HeadStartMs),
            Repeats = item.Repeats,
        };
        Tables.Put(StepRequestKeys.ById(write.Entity, item.Id), request);
        Tables.Store.Put(StepRequestKeys.ByLabel(write.Entity, request.Label, request.Clock), send.HasEntity ? [] : item.Id.Span);
    }

    /// <summary>
    /// Answers the start of a child in place of <see cref="Add"/>, if another request was taken to repeat the one with its id. A new id for the
    /// start alone would still reach the undone child. The answer passes its doubt on to the parent's next start.
    /// </summary>
    public bool TryReturnStart(OwedItem item)
    {
        if (_putBack is null || write.Context.MachineVersion < EntityRequests.TakenChildIdsVersion
            || item.Call.Message.Name != StepItems.StartMessage
            || Tables.Find(StepRequestKeys.ById(write.Entity, item.Id), StepRequest.Parser) is not { } earlier
            || Tables.Store.TryGet(StepRequestKeys.ByLabel(write.Entity, earlier.Label, earlier.Clock), out _))
        {
            return false;
        }

        if (write.Context.MachineVersion >= EntityRequests.OrderedEndsVersion)
        {
            // With the note of an earlier answer, this one would get a lane of its own.
            StepsFeature.Forget(Tables, write.Entity, item);
        }

        // The parent has receipts for the answers from before each put-back.
        item.Id = EffectIds.Derive(item.Id, $"returned at {Tables.Tick(write.Context.Time)}");
        HeldCalls.RaiseDoubt(item, KeyDoubt.Order);
        var failure = new Settlement { Answer = new ServiceAnswer { Failure = StepItems.TakenIdFailure } };
        Questions.Conclude(Tables, write.Context, write.Entity, item, failure);
        return true;
    }

    private static void HoldAsRepeat(OwedItem item, UndoneRequest undone)
    {
        item.Repeats = undone;
        HeldCalls.RaiseDoubt(item, KeyDoubt.Order);
    }

    private static UndoneRequest UndoneAt(ulong clock, ReadOnlySpan<byte> id) =>
        new() { Time = clock >> StreamRequests.ClockCounterBits, Id = ByteString.CopyFrom(id) };

    /// <summary>The id of a child follows from that of its start, so only its type counts.</summary>
    private static ulong LabelOf(Send send, string subject)
    {
        string target = send.Message is { Name: StepItems.StartMessage, Parts: [var request, ..] }
            ? $"{Encoding.UTF8.GetString(EntityRequests.TypeOf(send.Entity.Span))}\0{request.Name}"
            : $"{send.Entity.ToStringUtf8()}\0{send.Message.Name}";
        return XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"{Sends.QueueOf(send)}\0{target}\0{subject}"));
    }

    private void Compare(Send send, OwedItem item, PutBackRow putBack)
    {
        while (Tables.Find(StepRequestKeys.ById(write.Entity, item.Id), StepRequest.Parser) is { } earlier)
        {
            byte[] key = StepRequestKeys.ByLabel(write.Entity, earlier.Label, earlier.Clock);
            if (Tables.Store.TryGet(key, out _))
            {
                Tables.Store.Delete(key);
                FirstRuns.Include(item, earlier.FirstTime);
                item.Repeats = earlier.Repeats;
                HeldCalls.RaiseDoubt(item, (KeyDoubt)earlier.Doubt);
                return;
            }

            // Another request was taken for its repeat, so this may be different work. If an operator says so, no receiver must know its id.
            HoldAsRepeat(item, UndoneAt(earlier.Clock, send.HasEntity ? [] : item.Id.Span));
            item.Id = EffectIds.Derive(item.Id, "other work");
        }

        CompareLabel(send, item, putBack);
    }

    private void CompareLabel(Send send, OwedItem item, PutBackRow putBack)
    {
        // The subject may have been added since. Without one, nothing says that a client's request is about the same thing.
        UndoneRequest? sameSubject = send.Subject.Length > 0 ? TakeUndone(LabelOf(send, send.Subject), putBack) : null;
        UndoneRequest? sameType = sameSubject ?? TakeUndone(LabelOf(send, subject: ""), putBack);
        if ((isOfClient ? sameSubject : sameType) is { } undone)
        {
            HoldAsRepeat(item, undone);
        }
        else if (!isOfClient && putBack.UnrecordedSteps is { } steps)
        {
            FirstRuns.Include(item, steps.Since);
            HeldCalls.RaiseDoubt(item, steps.IsInDoubt ? KeyDoubt.Release : KeyDoubt.None);
        }
    }

    /// <summary>Removes the row of the first undone request with this label, and returns it; null if none is left.</summary>
    private UndoneRequest? TakeUndone(ulong label, PutBackRow putBack)
    {
        foreach (ClockRange range in StepRequestsFeature.RangesOf(putBack))
        {
            StoreCursor row = Tables.Store.Scan(
                StepRequestKeys.ByLabel(write.Entity, label, range.From), StepRequestKeys.ByLabel(write.Entity, label, range.To));
            if (row.MoveNext())
            {
                UndoneRequest undone = UndoneAt(StepRequestKeys.ClockOf(row.Key, row.Value), row.Value);
                Tables.Store.Delete(row.Key.ToArray());
                return undone;
            }
        }

        return null;
    }
}
