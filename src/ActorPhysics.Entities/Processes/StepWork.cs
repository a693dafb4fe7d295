using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>
/// The fan-outs, the cancellable calls and the parent of a process, during one run of a handler. It runs no code of the application, so it also
/// serves a deletion without a handler. See docs/design/children.md.
/// </summary>
internal sealed class StepWork(HandlerContext context)
{
    private static readonly TimeSpan ShortestWatch = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LongestWatch = TimeSpan.FromDays(1);

    private readonly StepSends _sends = new(context);
    private readonly List<FanOut> _fanOuts = [];
    private StepStore _store = new(context.Items);

    // What the handler has deleted; null if it has not.
    private StepStore? _deleted;

    public StepWorkRow Process => _store.Process;

    public ChildRole AsChild => new(context, _store, _sends);

    /// <summary>Those of the present step.</summary>
    public IEnumerable<FanOut> Current => _fanOuts.Where(static each => each.Row.Phase != FanOutPhase.Left);

    private ulong Owner => EffectIds.OwnerOf(_sends.Self.Span);

    /// <summary>Adds what an expiry or an operator's deletion means for the calls, the children and the parent.</summary>
    public static async ValueTask AddToDeletionAsync(Outcome deletion, EntityType type, string id, EntityItems? items, HandlerServices services)
    {
        if (items is null || (items.Find(StepItems.Main) ?? items.Find(StepItems.Children)) is null)
        {
            return;
        }

        var context = new HandlerContext(type, id, now: default, exists: true, state: new object())
        {
            Items = items,
            Entities = services.Entities,
            Logger = services.Flows.Logger,
        };
        context.Outcome.Deleted = true;
        context.Outcome.Erases = deletion.Erases;
        var work = new StepWork(context);
        try
        {
            await work.LoadAsync().ConfigureAwait(false);
            work.OnDeleted();
            await work.FinishAsync(isWaiting: false, end: null).ConfigureAwait(false);
        }
        catch (EntityException damage) when (damage.Failure == EntityFailure.IncompatibleState)
        {
            // A deletion is the remedy for such damage. A parent finds out by its next probe.
            return;
        }

        deletion.Sends.Add(context.Outcome.Sends);
        deletion.ReleasesAnswers = context.Outcome.ReleasesAnswers;
    }

    /// <summary>Erases a child for its erased parent. No code of the application runs, so its state need not be readable.</summary>
    public static async ValueTask<(Outcome, StoredState)> EraseAsChildAsync(
        EntityType type, string id, StoredState stored, Message order, HandlerServices services)
    {
        ParentRow parent = StepItems.TryDecode(order.Json, ParentRow.Parser) ?? throw StepMap.Damaged();
        var store = new StepStore(stored.Items ?? EntityItems.None);
        await store.LoadAsync().ConfigureAwait(false);

        // A child that is gone still has its events. Whatever has taken its id since then is somebody else's.
        if (!stored.Bytes.IsEmpty && store.Process.Parent?.Key != parent.Key)
        {
            return (new Outcome { Reply = new CallReply() }, stored);
        }

        // The calls of a cancelled child are those by which it undoes its work.
        bool cancelsCalls = parent.IsCancelled && store.Process.Parent is not { IsCancelled: true };
        var erasure = new Outcome { Deleted = true, Erases = true, CancelsCalls = cancelsCalls, Reply = new CallReply() };
        await AddToDeletionAsync(erasure, type, id, stored.Items, services).ConfigureAwait(false);
        services.Entities?.Crashes.Pardon(type.KeyOf(id));
        return (erasure, new StoredState(ByteString.Empty));
    }

    public async ValueTask LoadAsync()
    {
        await _store.LoadAsync().ConfigureAwait(true);
        foreach (FanOutRow row in Process.FanOuts)
        {
            Add(row, isNew: false);
        }

        if (!_store.IsEmpty && Process.Owner != Owner)
        {
            AdoptCopy();
        }
    }

    /// <param name="tag">Of a fan-out, or of one of its items.</param>
    public async ValueTask<FanOut?> FindAsync(ulong tag)
    {
        ulong own = StepTags.FanOutOf(tag);
        if (_fanOuts.Find(each => each.Row.Tag == own) is { } known)
        {
            return known;
        }

        return await _store.Main.FindAsync(FanOut.KeyOfLeft(own), FanOutRow.Parser).ConfigureAwait(true) is { } row ? Add(row, isNew: false) : null;
    }

    /// <returns>The tag of the wait.</returns>
    public ulong Begin(FanOutWait wait, ByteString cause, long visit)
    {
        FanOutRow row = wait.Row.Clone();
        string label = $"all\0{row.Destination}\0{row.ChildType}\0{row.ChildId}\0{row.Answer}";
        for (int place = 0; row.Tag == 0 || _fanOuts.Exists(other => other.Row.Tag == row.Tag); place++)
        {
            row.Cause = EffectIds.Derive(cause, label, place);
            row.Tag = StepTags.OfFanOut(row.Cause);
        }

        row.Visit = visit;
        row.CancelsOnLeave = wait.CancelsOnLeave;
        row.DropsLateAnswers = wait.DropsLateAnswers;
        row.StopsOnFailure = wait.StopsOnFailure;
        if (row.Count == 0)
        {
            row.Phase = FanOutPhase.Won;
            row.EndedAt = context.NowMs;
        }

        Process.FanOuts.Add(row);
        Add(row, isNew: true).StoreRequests(wait.Requests);
        if (row.HasChildType)
        {
            WatchChildren(TimeSpan.Zero, row.Context);
        }

        return row.Tag;
    }

    /// <summary>Makes a step's single call cancellable, if the step or a parent may want that.</summary>
    public void Track(AnswerWait wait)
    {
        Send call = wait.Request.Send;
        if (call.HasDestination && (wait.CancelsOnLeave || Process.Parent is { IsAnswered: false, IsCancelled: false }))
        {
            call.Message.StepTag = StepTags.AsCancellable(call.Message.StepTag, wait.DropsLateAnswers);
            call.Name = call.Name.Length > 0 ? call.Name : StepTags.NameOfCall(call.Message.StepTag, _sends.NewNonce());
            Process.Calls.Add(new StepCall { Name = call.Name, Tag = call.Message.StepTag, CancelsOnLeave = wait.CancelsOnLeave });
        }
    }

    /// <summary>The pause between two probes grows with the time that the step has waited.</summary>
    public void WatchChildren(TimeSpan waited, MessageContext? values) => context.Outcome.Timers.Add(new TimerRow
    {
        Name = StepSignal.Watch,
        Message = new StepSignal().ToMessage(StepSignal.Watch, values),
        Due = context.NowMs + (ulong)Math.Clamp(waited.TotalMilliseconds, ShortestWatch.TotalMilliseconds, LongestWatch.TotalMilliseconds),
        SetAt = context.NowMs,
    });

    /// <param name="answered">The tag of the answer that is being handled, if any.</param>
    public void Leave(bool mustCancel = false, ulong answered = 0)
    {
        if (_store.IsEmpty)
        {
            return;
        }

        ForgetReplacedCalls();
        foreach (StepCall call in Process.Calls.Where(each => (mustCancel || each.CancelsOnLeave) && each.Tag != answered))
        {
            context.CancelCall(call.Name);
        }

        if (Process.FanOuts.Any(static each => each.HasChildType))
        {
            context.CancelTimer(StepSignal.Watch);
        }

        foreach (FanOut fanOut in Current)
        {
            fanOut.Leave(mustCancel);
        }

        Process.Calls.Clear();
        Process.FanOuts.Clear();
        _store.Requests.Clear();
    }

    /// <summary>Only the parent is remembered, because the step may still give it a result.</summary>
    public void OnDeleted()
    {
        Leave();
        ParentRow? parent = AsChild.OwesAnswer ? Process.Parent : null;
        _deleted ??= _store;
        _store = new StepStore(EntityItems.None);
        _fanOuts.Clear();
        Process.Parent = parent;
    }

    /// <summary>Adds the runtime's messages and calls to the outcome.</summary>
    /// <param name="end">The result or failure that the last step has given, if any.</param>
    public async ValueTask FinishAsync(bool isWaiting, ServiceAnswer? end)
    {
        if (!isWaiting)
        {
            AsChild.Answer(end);
        }

        if (_deleted is not null)
        {
            await FinishDeletionAsync(_deleted).ConfigureAwait(true);
        }

        _sends.Flush(context.Outcome.Erases);
        ForgetReplacedCalls();
        foreach (FanOut fanOut in _fanOuts)
        {
            if (fanOut is { IsNew: true, Row.List: "" })
            {
                await fanOut.StartAsync(isAlone: false).ConfigureAwait(true);
            }

            fanOut.Finish();
        }

        _sends.Flush(areErased: false);
    }

    /// <inheritdoc cref="WorkingCollections.Finish"/>
    /// <exception cref="RefusedException">The handler has changed requests whose idempotency keys are fixed.</exception>
    public EntityItems FinishCollections(EntityItems after)
    {
        foreach (FanOut fanOut in _fanOuts)
        {
            if (fanOut.Row is { List: not "", Count: > 0, Phase: not FanOutPhase.Left } row
                && (fanOut.IsNew ? after.Find(row.List)?.Length < row.Count : ChangesRequests(row)))
            {
                throw new RefusedException($"A step works through the list '{row.List}'. Until it is left, items can only be added.");
            }
        }

        Process.Owner = _store.IsEmpty ? 0 : Owner;
        return _store.Finish(context.Outcome, after);
    }

    /// <summary>A process that was imported under another id is nobody's child, and has keys and children of its own.</summary>
    private void AdoptCopy()
    {
        Process.Parent = null;
        foreach (FanOutRow row in Process.FanOuts)
        {
            row.Cause = EffectIds.Adopt(row.Cause, Process.Owner, _sends.Self.Span);
            row.ChildId = row.HasGivenId ? row.ChildId : ChildIds.PrefixOf(context);
        }
    }

    private bool ChangesRequests(FanOutRow row) => context.Outcome.Collections.FirstOrDefault(each => each.Name == row.List) is { } edits
        && (edits.Clears || edits.Items.Any(item => ItemKeys.IndexOf(item.Key) < row.Count));

    private FanOut Add(FanOutRow row, bool isNew)
    {
        _fanOuts.Add(new FanOut(row, context, _store, _sends) { IsNew = isNew, MayGoOn = isNew });
        return _fanOuts[^1];
    }

    /// <summary>A name that another call has taken must not be cancelled with the step.</summary>
    private void ForgetReplacedCalls()
    {
        for (int i = Process.Calls.Count - 1; i >= 0; i--)
        {
            StepCall call = Process.Calls[i];
            if (context.Outcome.Sends.LastOrDefault(send => send.Name == call.Name) is { } last && last.Message.StepTag != call.Tag)
            {
                Process.Calls.RemoveAt(i);
            }
        }
    }

    /// <summary>The held answers may be too many for one commit, so the machine hands them on.</summary>
    private async ValueTask FinishDeletionAsync(StepStore deleted)
    {
        if (await deleted.Main.ReadAsync(StepItems.AnswersPrefix).AnyAsync().ConfigureAwait(true))
        {
            IEnumerable<ByteString> taken = deleted.Main.Removals.Where(StepItems.IsHeldAnswer).Select(static item => item.Key);
            context.Outcome.ReleasesAnswers = new AnswerRelease { Taken = { taken } };
        }
    }
}
