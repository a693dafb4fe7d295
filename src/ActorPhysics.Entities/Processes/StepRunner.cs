using System.IO.Hashing;
using System.Runtime.InteropServices;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>Takes a process through the steps that follow from one message. See docs/design/processes.md.</summary>
internal sealed class StepRunner(ProcessType type, HandlerContext context, Message message)
{
    public const string DelayTimer = StepItems.DelayTimer;
    public const string CheckTimer = StepItems.CheckTimer;

    /// <summary>The key of the step's name in the <see cref="Exception.Data"/> of what it has thrown.</summary>
    public const string FailedStepKey = "ActorPhysics.Step";

    private const int MaxStepsInRow = StepItems.MaxStepsInRow;
    private static readonly TimeSpan Grace = TimeSpan.FromHours(1);

    // A handler may replace the state with an object that does not know the step.
    private readonly ProcessState _position = (ProcessState)context.State;
    private StoredWait[] _waits = StoredWait.AllOf((ProcessState)context.State);
    private Entity? _entity;
    private ServiceAnswer? _end;
    private bool _isInStep;
    private bool _hasFailedStep;

    public ProcessType Type => type;

    public required WaitEnds Ends { get; init; }

    public StepCauses Causes { get; } = new(context);

    public StepWork Work { get; } = new(context);

    public List<Step> Unreturned { get; } = [];

    /// <summary>Gives the message to the step that waits for it, or else to its handler. Returns the reply.</summary>
    public async ValueTask<ByteString> HandleAsync(Entity entity, Handler handler, object request)
    {
        _entity = entity;
        await Work.LoadAsync().ConfigureAwait(true);
        if (Work.Process.FanOuts is [var stored, ..] && stored.Visit != _position.StepCount)
        {
            // An operator has put the state of another step.
            Work.Leave();
        }

        Work.AsChild.NoteDoubtIn(message, request);
        ByteString reply = await DispatchAsync(handler, request).ConfigureAwait(true);
        Causes.Finish();
        await Work.FinishAsync(isWaiting: !context.Outcome.Deleted && _waits is not [], _end).ConfigureAwait(true);
        return reply;
    }

    private async ValueTask<ByteString> DispatchAsync(Handler handler, object request)
    {
        if (StepSignal.IsName(message.Name))
        {
            return await new SignalHandler(this, context, message).HandleAsync(request).ConfigureAwait(true);
        }

        if (StepTags.IsCancellable(message.StepTag) && await new SignalHandler(this, context, message).TryHoldCallAsync().ConfigureAwait(true))
        {
            return ByteString.Empty;
        }

        if (request is StepDue due)
        {
            OnTimer(due);
        }
        else if (message is { Answer: not null, StepTag: not 0 } && StoredWait.FindAnswer(_waits, message.StepTag) is { } wait)
        {
            OnAnswer(wait, handler, request);
        }
        else if (handler.HasMethod)
        {
            return await RunHandlerAsync(handler, request).ConfigureAwait(true);
        }
        else if (!StepTags.NeedsNoHandler(message))
        {
            throw new RefusedException($"No step waits for this answer any more. Add Handle({TypeShape.NameOf(handler.Message)}) for late answers.");
        }

        return ByteString.Empty;
    }

    public void MoveTo(StepMethod step)
    {
        if (_isInStep)
        {
            throw new InvalidOperationException($"MoveTo is for handlers. In a step, return GoTo({step.Name}).");
        }

        RunSteps(step, answer: null);
    }

    /// <summary>An erasure takes the timers and answers for which the process waits.</summary>
    public void EndWaits()
    {
        _position.SetStep(_position.Step, _position.StepSince, _position.StepCount, overdueAt: null, _position.GetWaits());
        StoreWaits([]);
    }

    /// <summary>Gives a new object of the state the step of the one before.</summary>
    public void CopyStepTo(ProcessState state) =>
        state.SetStep(_position.Step, _position.StepSince, _position.StepCount, _position.OverdueAt, _position.GetWaits());

    public static EntityException Missing(string what) =>
        new(EntityFailure.UnknownRequest, $"This build has no {what}. The process goes on when a build that has it runs.");

    private static bool IsDelay(StoredWait wait) => wait.Kind == StoredWait.Delay;

    private static bool IsCondition(StoredWait wait) => wait.Kind == StoredWait.Condition;

    public StoredWait? FindWait(ulong tag) => StoredWait.FindAnswer(_waits, tag);

    public WaitOrder OrderWith(StoredWait? delivered, WaitEnds? ends = null) =>
        WaitOrder.Of(_waits, (ends ?? Ends).WithEndsOf(Work.Process.FanOuts), _position.StepSince, context.Now, delivered);

    /// <summary>The wait that has ended first; null if none has.</summary>
    public StoredWait? FindFirst(StoredWait? delivered)
    {
        WaitOrder order = OrderWith(delivered);
        StoredWait? first = (order.MayFollowCondition ? FindMetOrMissing() : null) ?? order.First;
        return first is not null && Lacks(first) ? throw Missing($"condition {first.Subject}") : first;
    }

    private void OnAnswer(StoredWait wait, Handler handler, object request)
    {
        StoredWait first = FindFirst(wait)!;
        if (first != wait)
        {
            throw new EarlierWaitException(first);
        }

        Causes.OnEnded(wait);
        StepMethod step = type.FindStep(wait.Then, message.Name) ?? throw Missing($"step {wait.Then}({message.Name})");
        RunSteps(step, step.Answer == handler ? request : step.Answer!.Decode(message));
    }

    private void OnTimer(StepDue due)
    {
        StoredWait? delay = due.EndsDelay ? Array.Find(_waits, IsDelay) : null;
        if (delay is not null && Work.Process.FanOuts.FirstOrDefault(each => FanOutOrder.MayHaveFailed(each, Ends)) is { } undecided
            && FindWait(undecided.Tag) is { } other)
        {
            throw new EarlierWaitException(other);
        }

        WaitOrder order = OrderWith(delay);
        if (order.MayFollowCondition && FindMetOrMissing() is { } earlier)
        {
            GoOnAfter(Lacks(earlier) ? throw Missing($"condition {earlier.Subject}") : earlier);
        }
        else if (order.First is null)
        {
            DropWaits(static wait => wait == StoredWait.Unchecked);
        }
        else if (order.First != delay)
        {
            DropWaits(wait => wait == delay || wait == StoredWait.Unchecked || IsCondition(wait));
        }
        else if (!Ends.HasCheckSetAt && FindMetOrMissing() is { } met && !Lacks(met))
        {
            // No change of the state has made it true, but the time or a deployment.
            GoOnAfter(met);
        }
        else
        {
            GoOnAfter(type.FindStep(delay.Then) is null ? throw Missing($"step {delay.Then}") : delay);
        }
    }

    public async ValueTask<ByteString> RunHandlerAsync(Handler handler, object request)
    {
        StoredWait[] earlier = OrderWith(delivered: null).MayFollowCondition ? Array.FindAll(_waits, IsMetOrMissing) : [];
        if (earlier is [])
        {
            DropWaits(static wait => wait == StoredWait.Unchecked);
        }

        long visit = _position.StepCount;
        HandlerChanges? before = Array.Exists(_waits, Lacks) ? context.ChangesSoFar() : null;
        ByteString reply = await handler.InvokeAsync(_entity!, request).ConfigureAwait(true);
        if (_hasFailedStep)
        {
            throw new InvalidOperationException("The handler has caught the exception of a step, which may have done half of its work.");
        }

        RequireAllReturned();

        // A handler that only reads leaves no doubt about a condition that this build lacks.
        if (!context.Outcome.Deleted && (before is null || before != context.ChangesSoFar()))
        {
            CheckConditions(visit == _position.StepCount ? earlier : []);
        }

        return reply;
    }

    /// <param name="earlier">The conditions that held before the handler and before any other wait ended, or may have.</param>
    private void CheckConditions(StoredWait[] earlier)
    {
        if (earlier is [var met, ..] && !Lacks(met))
        {
            GoOnAfter(met);
            return;
        }

        if (FindMetOrMissing() is not { } condition)
        {
            return;
        }

        if (OrderWith(delivered: null).First is not null)
        {
            DropWaits(wait => IsCondition(wait) && !earlier.Contains(wait));
        }
        else if (Lacks(condition))
        {
            // The handler's work counts. The timer waits for a build that can tell what follows from it.
            StoreWaits([.. _waits.Union([StoredWait.Unchecked])]);
            context.SetTimer(CheckTimer, TimeSpan.Zero, new StepDue(EndsDelay: false), period: null);
        }
        else
        {
            GoOnAfter(condition);
        }
    }

    /// <summary>If this build lacks the next step, an ended delay before that step replaces all waits.</summary>
    private void GoOnAfter(StoredWait first)
    {
        Causes.OnEnded(first);
        if (type.FindStep(first.Then) is { } next)
        {
            RunSteps(next, answer: null);
            return;
        }

        StoreWaits([StoredWait.After(TimeSpan.Zero, first.Then)]);
        context.SetTimer(DelayTimer, TimeSpan.Zero, new StepDue(EndsDelay: true), period: null);
    }

    private void DropWaits(Predicate<StoredWait> hasLost)
    {
        if (Array.Exists(_waits, hasLost))
        {
            StoreWaits(Array.FindAll(_waits, wait => !hasLost(wait)));
        }
    }

    private void StoreWaits(StoredWait[] waits)
    {
        _waits = waits;
        _position.SetStep(_position.Step, _position.StepSince, _position.StepCount, _position.OverdueAt, StoredWait.Join(waits));
        CopyStepTo((ProcessState)context.State);
    }

    /// <summary>Returns the first stored condition that holds, or that this build lacks.</summary>
    private StoredWait? FindMetOrMissing() => Array.Find(_waits, IsMetOrMissing);

    private bool IsMetOrMissing(StoredWait wait) => IsCondition(wait) && (Lacks(wait) || Holds(wait.Subject));

    private bool Lacks(StoredWait wait) => IsCondition(wait) && type.FindCondition(wait.Subject) is null;

    private bool Holds(string condition)
    {
        HandlerChanges before = context.ChangesSoFar();
        bool holds = (bool)type.FindCondition(condition)!.Invoke(_entity)!;
        HandlerChanges after = context.ChangesSoFar();
        if (after != before && after.MayBeLazyAfter(before))
        {
            // A value that is made on demand is made once.
            before = after;
            type.FindCondition(condition)!.Invoke(_entity);
            after = context.ChangesSoFar();
        }

        // A state whose getters read a clock differs each time that it is written.
        return after == before || (after.Effects == before.Effects && after != context.ChangesSoFar())
            ? holds
            : throw new InvalidOperationException($"The condition {condition} runs many times, so it must only read the state.");
    }

    public void RunSteps(StepMethod first, object? answer)
    {
        _isInStep = true;
        Work.Leave(answered: message.StepTag);
        StepMethod step = first;
        try
        {
            List<string> via = [];
            Step result = Invoke(step, answer);
            while ((result.Next ?? result.Waits.OfType<ConditionWait>().FirstOrDefault(wait => Holds(wait.Condition))?.Then) is { } next)
            {
                Causes.OnPassed(result, next);
                via.Add(step.Name);
                step = via.Count < MaxStepsInRow ? next : throw new InvalidOperationException(
                    $"The process has run {MaxStepsInRow} steps without waiting. The last were {string.Join(", ", via[^4..])}.");
                result = Invoke(step, answer: null);
            }

            Enter(new StepEntered(step.Name, [.. via]), result);
            Causes.OnEntered();
        }
        catch (Exception fault)
        {
            fault.Data[FailedStepKey] = step.Name;
            _hasFailedStep = true;
            if (fault is EntityException { Failure: EntityFailure.UnknownRequest }
                && (answer is not null || message.Name is StepDue.MessageName or StepSignal.Next or StepSignal.Cancel))
            {
                // This build has the step, so the mistake is its own, and the step must not wait for another build.
                throw new EntityException(EntityFailure.HandlerFailed, $"In the step {step.Name}: {fault.Message}", fault);
            }

            throw;
        }
        finally
        {
            _isInStep = false;
        }
    }

    private Step Invoke(StepMethod step, object? answer)
    {
        Step result = (Step?)(answer is null ? step.Invoker.Invoke(_entity) : step.Invoker.Invoke(_entity, answer))
            ?? throw new InvalidOperationException($"The step {step.Name} has returned null. To end the process, return End().");
        Unreturned.Remove(result);
        RequireAllReturned();
        return result;
    }

    private void RequireAllReturned()
    {
        if (Unreturned.Count > 0)
        {
            throw new InvalidOperationException(
                "A Step was made and not returned, so it would have no effect. In a step, return it. In a handler, call MoveTo(step).");
        }
    }

    private void Enter(StepEntered entered, Step step)
    {
        _end = step.End;
        if (context.Outcome.Deleted)
        {
            _waits = step.Waits is [] ? [] : throw new InvalidOperationException($"{entered.Step} cannot wait after Delete. Return End().");
            return;
        }

        DelayWait? delay = step.Waits.OfType<DelayWait>().MinBy(static wait => wait.Delay);
        if (delay is not null)
        {
            context.SetTimer(DelayTimer, delay.Delay, new StepDue(EndsDelay: true), period: null);
        }
        else if (Array.Exists(_waits, IsDelay))
        {
            context.CancelTimer(DelayTimer);
        }

        _waits = [.. step.Waits.Where(wait => wait is not DelayWait || ReferenceEquals(wait, delay)).Select(Begin)];
        _position.SetStep(entered.Step, context.Now, _position.StepCount + 1, OverdueAt(step, delay), StoredWait.Join(_waits));
        CopyStepTo((ProcessState)context.State);
        context.Record(entered);
    }

    private DateTimeOffset? OverdueAt(Step step, DelayWait? delay) => step.Patience switch
    {
        { } patience => patience == Timeout.InfiniteTimeSpan || patience > DateTimeOffset.MaxValue - context.Now ? null : context.Now + patience,
        _ when delay is not null => context.Now + (delay.Delay > TimeSpan.Zero ? delay.Delay : TimeSpan.Zero) + Grace,
        _ => context.Now + (Grace * step.Waits.Min(RoundsOf)),
    };

    /// <summary>How many answers a wait needs one after another. Null if it may last for ever, as a child may.</summary>
    private static int? RoundsOf(Wait wait) => wait switch
    {
        AnswerWait => 1,
        FanOutWait { Row: { HasDestination: true } calls } => 1 + (Math.Max(0, calls.Count - 1) / calls.AtOnce),
        _ => null,
    };

    private StoredWait Begin(Wait wait, int place) => wait switch
    {
        ConditionWait met => new(StoredWait.Condition, met.Condition, wait.Then.Name),
        DelayWait due => StoredWait.After(due.Delay, wait.Then.Name),
        FanOutWait all => new(StoredWait.Answer, StoredWait.SubjectOf(Work.Begin(all, Causes.OfStep(), _position.StepCount + 1)), wait.Then.Name),
        _ => new(StoredWait.Answer, StoredWait.SubjectOf(SendTagged((AnswerWait)wait, place)), wait.Then.Name),
    };

    /// <summary>The count of steps begins anew after a deletion or a put-back, so the tag also depends on the time and the request.</summary>
    private ulong SendTagged(AnswerWait wait, int place)
    {
        PreparedSend request = wait.Request;
        ReadOnlySpan<long> visit = [_position.StepCount, place, context.Now.UtcTicks];
        long seed = (long)XxHash64.HashToUInt64(MemoryMarshal.AsBytes(visit));
        request.Send.Message.StepTag = Causes.TagOf(request.Send, place) ?? (XxHash64.HashToUInt64(request.Send.Message.Json.Span, seed) | 1);
        Work.Track(wait);
        context.Add(request);
        return request.Send.Message.StepTag;
    }
}
