using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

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

        byte[] key = StepRequestKeys.ById(write.Entity, item.Id);
        if (_putBack is not null)
        {
            if (Tables.Find(key, StepRequest.Parser) is { } earlier)
            {
                Repeat(item, earlier);
            }
            else
            {
                CompareWithUndone(send, item, _putBack);
            }
        }

        var request = new StepRequest
        {
            Label = LabelOf(send, send.Subject),
            Clock = Tables.Tick(write.Context.Time),
            FirstTime = item.FirstRun?.From ?? item.Since,
            Doubt = (ulong)HeadStart.DoubtOf(item.HeadStartMs),
            UndoneAt = item.UndoneAt,
        };
        Tables.Put(key, request);
        Tables.Store.Put(StepRequestKeys.ByLabel(write.Entity, request.Label, request.Clock), []);
    }

    private static void HoldAsUndone(OwedItem item, ulong clock)
    {
        item.UndoneAt = clock >> StreamRequests.ClockCounterBits;
        HeldCalls.RaiseDoubt(item, KeyDoubt.Order);
    }

    /// <summary>The id of a child follows from that of its start, so only its type counts.</summary>
    private static ulong LabelOf(Send send, string subject)
    {
        string target = send.Message is { Name: StepItems.StartMessage, Parts: [var request, ..] }
            ? $"{Encoding.UTF8.GetString(EntityRequests.TypeOf(send.Entity.Span))}\0{request.Name}"
            : $"{send.Entity.ToStringUtf8()}\0{send.Message.Name}";
        return XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"{Sends.QueueOf(send)}\0{target}\0{subject}"));
    }

    /// <param name="earlier">The request that has had the item's id.</param>
    private void Repeat(OwedItem item, StepRequest earlier)
    {
        FirstRuns.Include(item, earlier.FirstTime);
        item.UndoneAt = earlier.UndoneAt;
        HeldCalls.RaiseDoubt(item, (KeyDoubt)earlier.Doubt);
        byte[] key = StepRequestKeys.ByLabel(write.Entity, earlier.Label, earlier.Clock);
        if (Tables.Store.TryGet(key, out _))
        {
            Tables.Store.Delete(key);
        }
        else
        {
            // Another request was taken for its repeat, so this one may be different work under the same id.
            HoldAsUndone(item, earlier.Clock);
        }
    }

    private void CompareWithUndone(Send send, OwedItem item, PutBackRow putBack)
    {
        // The subject may have been added since. Without one, nothing says that a client's request is about the same thing.
        ulong? sameSubject = send.Subject.Length > 0 ? TakeUndone(LabelOf(send, send.Subject), putBack) : null;
        ulong? undone = sameSubject ?? TakeUndone(LabelOf(send, subject: ""), putBack);
        if ((isOfClient ? sameSubject : undone) is { } clock)
        {
            HoldAsUndone(item, clock);
        }
        else if (!isOfClient && putBack.UnrecordedSteps is { } steps)
        {
            FirstRuns.Include(item, steps.Since);
            HeldCalls.RaiseDoubt(item, steps.IsInDoubt ? KeyDoubt.Release : KeyDoubt.None);
        }
    }

    /// <summary>Removes the row of the first undone request with this label, and returns its clock; null if none is left.</summary>
    private ulong? TakeUndone(ulong label, PutBackRow putBack)
    {
        foreach (ClockRange range in putBack.Undone)
        {
            StoreCursor row = Tables.Store.Scan(
                StepRequestKeys.ByLabel(write.Entity, label, range.From), StepRequestKeys.ByLabel(write.Entity, label, range.To));
            if (row.MoveNext())
            {
                byte[] key = row.Key.ToArray();
                Tables.Store.Delete(key);
                return StepRequestKeys.ClockOf(key, value: []);
            }
        }

        return null;
    }
}
