using System.IO.Hashing;
using System.Text;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Records the requests of one outcome of a process, and compares them with those that a put-back has undone. It marks what
/// <see cref="HeldCalls"/> must hold. Invariant: a repeat replaces the row by label of the request that it repeats, so none counts twice.
/// </summary>
internal sealed class StepRequestLog(EntityWrite write, bool isOfClient)
{
    private readonly UndoneRequests? _undone = PutBacksFeature.Find(write.Tables, write.Entity) is { } row ? new UndoneRequests(write, row) : null;

    private EntityTables Tables => write.Tables;

    /// <summary>Null unless the outcome has requests of a step. Call while the entity still has its former state.</summary>
    public static StepRequestLog? Of(in EntityWrite write, Outcome outcome, bool isOfClient)
    {
        if (write.Context.MachineVersion != EntityVersions.Release06 || outcome.Sends.Count == 0 || outcome.Erases)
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

        ulong content = ContentOf(send);
        StepRequest? repeated = _undone is null ? null : Compare(send, item, content, _undone);
        var request = new StepRequest
        {
            Label = LabelOf(send, send.Subject),
            Clock = Tables.Tick(write.Context.Time),
            FirstTime = item.FirstRun?.From ?? item.Since,
            Doubt = (ulong)HeadStart.DoubtOf(item.HeadStartMs),
            Repeats = item.Repeats,
            Content = content,
            FirstClock = repeated is null || content == 0 ? 0 : UndoneRequests.FirstClockOf(repeated),
            IsContested = repeated is { IsContested: true },
        };
        Tables.Put(StepRequestKeys.ById(write.Entity, item.Id), request);
        Tables.Store.Put(StepRequestKeys.ByLabel(write.Entity, request.Label, request.Clock), send.HasEntity ? [] : item.Id.Span);
        if (content != 0)
        {
            Tables.Store.Put(StepRequestKeys.ByLabel(write.Entity, content, request.Clock), []);
        }

        StepTargets.AddIfStart(write, send, item.Id, request.Clock);
    }

    /// <summary>
    /// Answers the start of a child in place of <see cref="Add"/>, if its id is taken. A new id for the start alone would still reach the undone
    /// child. The answer passes its doubt on to the parent's next start.
    /// </summary>
    public bool TryReturnStart(Send send, OwedItem item)
    {
        if (_undone is null || write.Context.MachineVersion < EntityVersions.Release06
            || item.Call.Message.Name != StepItems.StartMessage
            || Tables.Find(StepRequestKeys.ById(write.Entity, item.Id), StepRequest.Parser) is not { } earlier
            || !IsTaken(item.Id, earlier, ContentOf(send), _undone))
        {
            return false;
        }

        if (write.Context.MachineVersion >= EntityVersions.Release06)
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

    /// <summary>The id of a child follows from that of its start, so only its type counts.</summary>
    private static ulong LabelOf(Send send, string subject)
    {
        string target = send.Message is { Name: StepItems.StartMessage, Parts: [var request, ..] }
            ? $"{Encoding.UTF8.GetString(EntityRequests.TypeOf(send.Entity.Span))}\0{request.Name}"
            : $"{send.Entity.ToStringUtf8()}\0{send.Message.Name}";
        return XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"{SendLabels.QueueOf(send)}\0{target}\0{subject}"));
    }

    /// <summary>0 if the request has a subject, which says what it is.</summary>
    private ulong ContentOf(Send send)
    {
        if (send.Subject.Length > 0 || write.Context.MachineVersion < EntityVersions.Release06)
        {
            return 0;
        }

        Message request = send.Message is { Name: StepItems.StartMessage, Parts: [var part, ..] } ? part : send.Message;
        return XxHash64.HashToUInt64(request.Json.Span, (long)LabelOf(send, subject: ""));
    }

    /// <summary>Whether the id may stand for other work: another request was taken for its repeat, or this one has come by another path.</summary>
    private bool IsTaken(ByteString id, StepRequest earlier, ulong content, UndoneRequests undone)
    {
        if (!Tables.Store.TryGet(StepRequestKeys.ByLabel(write.Entity, earlier.Label, earlier.Clock), out _))
        {
            return true;
        }

        if (!undone.HasShifted(earlier, content))
        {
            return false;
        }

        // After a further put-back, the rows that have shown the shift are gone.
        earlier.IsContested = true;
        Tables.Put(StepRequestKeys.ById(write.Entity, id), earlier);
        return true;
    }

    /// <returns>The record of the request that the item repeats under the same id, if any.</returns>
    private StepRequest? Compare(Send send, OwedItem item, ulong content, UndoneRequests undone)
    {
        while (Tables.Find(StepRequestKeys.ById(write.Entity, item.Id), StepRequest.Parser) is { } earlier)
        {
            if (!IsTaken(item.Id, earlier, content, undone))
            {
                Tables.Store.Delete(StepRequestKeys.ByLabel(write.Entity, earlier.Label, earlier.Clock));
                if (earlier.Content != 0)
                {
                    Tables.Store.Delete(StepRequestKeys.ByLabel(write.Entity, earlier.Content, earlier.Clock));
                }

                FirstRuns.Include(item, earlier.FirstTime);
                item.Repeats = earlier.Repeats;
                HeldCalls.RaiseDoubt(item, (KeyDoubt)earlier.Doubt);
                return earlier;
            }

            // If an operator says that this is different work, no receiver must know its id.
            HoldAsRepeat(item, UndoneRequests.At(earlier.Clock, send.HasEntity ? [] : item.Id.Span));
            item.Id = EffectIds.Derive(item.Id, "other work");
        }

        CompareLabel(send, item, content, undone);
        return null;
    }

    private void CompareLabel(Send send, OwedItem item, ulong content, UndoneRequests all)
    {
        // The subject may have been added since. Without one, nothing says that a client's request is about the same thing.
        UndoneRequest? sameSubject = send.Subject.Length > 0 ? all.Take(LabelOf(send, send.Subject)) : null;
        UndoneRequest? sameType = sameSubject ?? all.Take(LabelOf(send, subject: ""), content);
        if ((isOfClient ? sameSubject : sameType) is { } undone)
        {
            HoldAsRepeat(item, undone);
        }
        else if (!isOfClient && all.UnrecordedSteps is { } steps)
        {
            FirstRuns.Include(item, steps.Since);
            HeldCalls.RaiseDoubt(item, steps.IsInDoubt ? KeyDoubt.Release : KeyDoubt.None);
        }
    }
}
