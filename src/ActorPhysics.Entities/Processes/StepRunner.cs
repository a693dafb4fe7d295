using System.IO.Hashing;
using System.Runtime.InteropServices;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>Takes a process through the steps that follow from one message. See docs/design/processes.md.</summary>
internal sealed class StepRunner(ProcessType type, HandlerContext context, Message message)
{
    public const string DelayTimer = "$step";
    public const string CheckTimer = "$step-check";

    /// <summary>The key of the step's name in the <see cref="Exception.Data"/> of what it has thrown.</summary>
    public const string FailedStepKey = "ActorPhysics.Step";

    private const int MaxStepsInRow = 100;
    private static readonly TimeSpan Grace = TimeSpan.FromHours(1);

    // A handler may replace the state with an object that does not know the step.
    private readonly ProcessState _position = (ProcessState)context.State;
    private StoredWait[] _waits = StoredWait.AllOf((ProcessState)context.State);
    private readonly StepCauses _causes = new(context);
    private Entity? _entity;
    private bool _isInStep;
    private bool _hasFailedStep;

    public ProcessType Type => type;

    public List<Step> Unreturned { get; } = [];

    /// <summary>Gives the message to the step that waits for it, or else to its handler. Returns the reply.</summary>
    public async ValueTask<ByteString> HandleAsync(Entity entity, Handler handler, object request)
    {
        _entity = entity;
        ByteString reply = ByteString.Empty;
        if (request is StepDue due)
        {
            OnTimer(due);
        }
        else if (FindAwaited() is { } wait)
        {
            OnAnswer(wait, handler, request);
        }
        else if (handler.HasMethod)
        {
            reply = await handler.InvokeAsync(entity, request).ConfigureAwait(true);
            AfterHandler();
        }
        else if (message.Answer is not { IsCancelled: true, HasRefusal: true })
        {
            throw new RefusedException($"No step waits for this answer any more. Add Handle({TypeShape.NameOf(handler.Message)}) for late answers.");
        }

        _causes.Finish();
        return reply;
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

    private static EntityException Missing(string what) =>
        new(EntityFailure.UnknownRequest, $"This build has no {what}. The process goes on when a build that has it runs.");

    private static bool IsDelay(StoredWait wait) => wait.Kind == StoredWait.Delay;

    private StoredWait? FindAwaited() => message is { Answer: not null, StepTag: not 0 } && StoredWait.SubjectOf(message.StepTag) is var tag
        ? Array.Find(_waits, wait => wait.Kind == StoredWait.Answer && wait.Subject == tag)
        : null;

    private void OnAnswer(StoredWait wait, Handler handler, object request)
    {
        if (_waits.Contains(StoredWait.Unchecked) && FindMetOrMissing() is { } earlier)
        {
            throw Lacks(earlier)
                ? Missing($"condition {earlier.Subject}")
                : new EntityException(EntityFailure.UnknownRequest, $"The answer waits for the step {earlier.Then}, whose condition held first.");
        }

        _causes.OnEnded(wait);
        if (type.FindStep(wait.Then, message.Name) is { } step)
        {
            RunSteps(step, step.Answer == handler ? request : step.Answer!.Decode(message));
            return;
        }

        // A failure would commit nothing, and leave the other waits to win later.
        StoreWaits(_waits is [_] ? throw Missing($"step {wait.Then}({message.Name})") : [wait]);
        context.CancelTimer(DelayTimer);
        context.Outcome.Sends.Add(new Send { Entity = context.Type.KeyOf(context.Id), Message = message });
    }

    private void OnTimer(StepDue due)
    {
        StoredWait? met = FindMetOrMissing();

        // A missing condition was false after the last handler, unless that one could not check it.
        bool isDelayFirst = due.EndsDelay && (met is null || (Lacks(met) && !_waits.Contains(StoredWait.Unchecked)));
        switch (isDelayFirst ? Array.Find(_waits, IsDelay) : met)
        {
            case null:
                StoreWaits([.. _waits.Where(static wait => wait != StoredWait.Unchecked)]);
                break;
            case var condition when Lacks(condition):
                throw Missing($"condition {condition.Subject}");
            case var delay when IsDelay(delay) && _waits is [_] && type.FindStep(delay.Then) is null:
                throw Missing($"step {delay.Then}");
            case var first:
                GoOnAfter(first);
                break;
        }
    }

    private void AfterHandler()
    {
        if (_hasFailedStep)
        {
            throw new InvalidOperationException("The handler has caught the exception of a step, which may have done half of its work.");
        }

        RequireAllReturned();
        if (context.Outcome.Deleted)
        {
            return;
        }

        if (FindMetOrMissing() is not { } condition)
        {
            return;
        }

        if (Lacks(condition))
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
        _causes.OnEnded(first);
        if (type.FindStep(first.Then) is { } next)
        {
            RunSteps(next, answer: null);
            return;
        }

        StoreWaits([StoredWait.After(TimeSpan.Zero, first.Then)]);
        context.SetTimer(DelayTimer, TimeSpan.Zero, new StepDue(EndsDelay: true), period: null);
    }

    private void StoreWaits(StoredWait[] waits)
    {
        _waits = waits;
        _position.SetStep(_position.Step, _position.StepSince, _position.StepCount, _position.OverdueAt, StoredWait.Join(waits));
        CopyStepTo((ProcessState)context.State);
    }

    /// <summary>Returns the first stored condition that holds, or that this build lacks.</summary>
    private StoredWait? FindMetOrMissing() => Array.Find(_waits, wait => wait.Kind == StoredWait.Condition && (Lacks(wait) || Holds(wait.Subject)));

    private bool Lacks(StoredWait wait) => wait.Kind == StoredWait.Condition && type.FindCondition(wait.Subject) is null;

    private bool Holds(string condition)
    {
        int before = CountEffects();
        bool holds = (bool)type.FindCondition(condition)!.Invoke(_entity)!;
        return CountEffects() == before
            ? holds
            : throw new InvalidOperationException($"The condition {condition} runs many times, so it must only read the state.");

        int CountEffects() => context.Outcome.Sends.Count + context.Outcome.Timers.Count + context.Outcome.Events.Count;
    }

    private void RunSteps(StepMethod first, object? answer)
    {
        _isInStep = true;
        StepMethod step = first;
        try
        {
            List<string> via = [];
            Step result = Invoke(step, answer);
            while ((result.Next ?? result.Waits.OfType<ConditionWait>().FirstOrDefault(wait => Holds(wait.Condition))?.Then) is { } next)
            {
                _causes.OnPassed(result, next);
                via.Add(step.Name);
                step = via.Count < MaxStepsInRow ? next : throw new InvalidOperationException(
                    $"The process has run {MaxStepsInRow} steps without waiting. The last were {string.Join(", ", via[^4..])}.");
                result = Invoke(step, answer: null);
            }

            Enter(new StepEntered(step.Name, [.. via]), result);
            _causes.OnEntered();
        }
        catch (Exception fault)
        {
            fault.Data[FailedStepKey] = step.Name;
            _hasFailedStep = true;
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
        _ => Array.Exists(step.Waits, static wait => wait is AnswerWait) ? context.Now + Grace : null,
    };

    private StoredWait Begin(Wait wait, int place) => wait switch
    {
        ConditionWait met => new(StoredWait.Condition, met.Condition, wait.Then.Name),
        DelayWait due => StoredWait.After(due.Delay, wait.Then.Name),
        _ => new(StoredWait.Answer, StoredWait.SubjectOf(SendTagged(((AnswerWait)wait).Request, place)), wait.Then.Name),
    };

    /// <summary>The count of steps begins anew after a deletion or a put-back, so the tag also depends on the time and the request.</summary>
    private ulong SendTagged(PreparedSend request, int place)
    {
        ReadOnlySpan<long> visit = [_position.StepCount, place, context.Now.UtcTicks];
        long seed = (long)XxHash64.HashToUInt64(MemoryMarshal.AsBytes(visit));
        request.Send.Message.StepTag = _causes.TagOf(request.Send, place) ?? (XxHash64.HashToUInt64(request.Send.Message.Json.Span, seed) | 1);
        context.Add(request);
        return request.Send.Message.StepTag;
    }
}
