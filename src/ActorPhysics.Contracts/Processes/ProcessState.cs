using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;

namespace ActorPhysics.Entities.Processes;

/// <summary>The base of a process's state. The runtime keeps these members. See docs/guide/entities-processes.md.</summary>
[OrderedIndex(nameof(Step), nameof(StepSince), IgnoresMigrationSteps = true)]
[OrderedIndex(nameof(OverdueAt), IgnoresMigrationSteps = true)]
public abstract class ProcessState
{
    private string _stepWaits = "";

    /// <summary>The name of the step that waits, or that has ended the process. It is null before the first.</summary>
    [JsonInclude]
    public string? Step { get; private set; }

    [JsonInclude]
    public DateTimeOffset? StepSince { get; private set; }

    /// <summary>How often the process has come to wait, or ended.</summary>
    [JsonInclude]
    public long StepCount { get; private set; }

    /// <summary>When the step should have been left; null if it may wait for ever.</summary>
    [JsonInclude]
    public DateTimeOffset? OverdueAt { get; private set; }

    [JsonInclude]
    public bool HasEnded { get; private set; }

    [Experimental("APINTERNAL")]
    public string GetWaits() => _stepWaits;

    /// <param name="waits">Empty at the end.</param>
    [Experimental("APINTERNAL")]
    public void SetStep(string? step, DateTimeOffset? since, long count, DateTimeOffset? overdueAt, string waits)
    {
        Step = step;
        StepSince = since;
        StepCount = count;
        OverdueAt = overdueAt;
        HasEnded = step is not null && string.IsNullOrEmpty(waits);
        _stepWaits = waits;
    }
}
