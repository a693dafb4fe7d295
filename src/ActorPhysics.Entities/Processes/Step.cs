using System.Diagnostics.CodeAnalysis;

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

    private Wait[] TakeWaits()
    {
        _run.Unreturned.Remove(this);
        return Waits is [] ? throw new InvalidOperationException("GoTo and End wait for nothing, so they take no Or and no OverdueAfter.") : Waits;
    }
}
