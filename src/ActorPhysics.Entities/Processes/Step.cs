using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>What a step of a <see cref="Process{TState}"/> waits for, and which step follows. It takes effect by being returned.</summary>
[SuppressMessage("Naming", "CA1716", Justification = "It is the usual word, and only Visual Basic reserves it.")]
public sealed class Step
{
    private readonly StepRunner _run;

    internal Step(StepRunner run, params Wait[] waits)
    {
        _run = run;
        Waits = waits;
        run.Unreturned.Add(this);
    }

    /// <summary>Empty at the end, and with <see cref="Next"/>.</summary>
    internal Wait[] Waits { get; }

    internal StepMethod? Next { get; init; }

    /// <summary>The result or failure for the parent; null if the step gives none.</summary>
    internal ServiceAnswer? End { get; init; }

    /// <summary>Null for the default.</summary>
    internal TimeSpan? Patience { get; private init; }

    /// <summary>Waits for the first of both. Of several conditions that hold, the one that is written first counts.</summary>
    public Step Or(Step other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return new Step(_run, [.. TakeWaits(), .. other.TakeWaits()]) { Patience = other.Patience ?? Patience };
    }

    /// <summary>Sets <see cref="ProcessState.OverdueAt"/>. It does not end the wait.</summary>
    /// <param name="time">From now, or <see cref="Timeout.InfiniteTimeSpan"/> for never.</param>
    public Step OverdueAfter(TimeSpan time) => new(_run, TakeWaits()) { Patience = time };

    /// <summary>Lets the first failure end a <c>CallAll</c> or <c>RunAll</c>. The process then gets only the answers that have come.</summary>
    public Step StopOnFailure() => Array.Exists(Waits, static wait => wait is FanOutWait)
        ? Change<FanOutWait>(static wait => wait with { StopsOnFailure = true })
        : throw new InvalidOperationException("StopOnFailure follows a CallAll or RunAll.");

    /// <summary>Cancels the calls and children that still run when the process leaves this step, or is deleted. Otherwise they go on.</summary>
    /// <param name="dropLateAnswers">Whether a late success needs no handler. Otherwise it becomes a dead letter without one.</param>
    public Step CancelOnLeave(bool dropLateAnswers = false) =>
        Array.Exists(Waits, static wait => wait is FanOutWait or AnswerWait { Request.Send.HasDestination: true })
            ? Change<RequestWait>(wait => wait with { CancelsOnLeave = true, DropsLateAnswers = dropLateAnswers })
            : throw new InvalidOperationException("CancelOnLeave follows a Call, CallAll, Run or RunAll.");

    private Step Change<TWait>(Func<TWait, Wait> change) =>
        new(_run, Array.ConvertAll(TakeWaits(), wait => wait is TWait chosen ? change(chosen) : wait)) { Patience = Patience };

    private Wait[] TakeWaits()
    {
        _run.Unreturned.Remove(this);
        return Waits is [] ? throw new InvalidOperationException("GoTo and End wait for nothing, so they take no Or and no OverdueAfter.") : Waits;
    }
}
