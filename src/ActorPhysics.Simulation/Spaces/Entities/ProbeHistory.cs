using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces.Entities;

internal sealed record PlannedTimer(int Setter, DateTimeOffset Due, TimeSpan? Period)
{
    public const string Expiry = "expiry";
}

/// <summary>What one run of a handler saw and asked for, whether or not it took effect.</summary>
/// <param name="Number">Its place among all events of the history.</param>
/// <param name="Parent">The run whose state it saw; 0 if the entity did not exist.</param>
internal sealed record ProbeRun(int Number, string Entity, object Cause, int Parent, DateTimeOffset Now, int Color)
{
    /// <summary>The latest that a right clock could have shown when it ran.</summary>
    public DateTimeOffset LatestTrueTime { get; init; } = DateTimeOffset.MaxValue;

    /// <summary>By how much most clocks were wrong when it ran; zero if they were right.</summary>
    public TimeSpan ErrorOfAll { get; init; }

    /// <summary>It changed the state, and did not throw.</summary>
    public bool Writes { get; set; }

    public bool Deletes { get; set; }

    public bool CallsService { get; set; }

    /// <summary>What it heard from the service.</summary>
    public string? Answer { get; set; }

    /// <summary>Null cancels the timer.</summary>
    public List<(string Name, PlannedTimer? Timer)> Timers { get; } = [];

    public List<string> Receivers { get; } = [];

    /// <summary>0 for a delivery.</summary>
    public int Operation => (Cause as ProbeCall)?.Operation ?? 0;

    /// <summary>Whether it handled an answer or its own message, and found that its entity had been deleted since.</summary>
    public bool IsLate { get; init; }

    public override string ToString() => $"run {Number} of '{Entity}' ({Cause}, on state {Parent})";
}

/// <summary>A call or a transaction, with all its repeats under one idempotency key.</summary>
internal sealed record ProbeOperation(int Began, (string Entity, ProbeAction Action)[] Steps, bool IsTransaction, bool HasKey)
{
    /// <summary>When the first reply or refusal came.</summary>
    public int Ended { get; set; } = int.MaxValue;

    /// <summary>The runs that it named; empty if none came.</summary>
    public int[] Reply { get; set; } = [];

    public bool IsRefused { get; set; }

    public bool IsInDoubt { get; set; }

    public bool MayHaveTakenEffect => Reply.Length > 0 ? !IsRefused : IsInDoubt;

    public override string ToString() => $"operation {Began} [{string.Join(' ', Steps)}]";
}

/// <summary>What a read or a lookup said of one entity.</summary>
/// <param name="State">0 if it was not found.</param>
/// <param name="Color">What was looked for; null for any state.</param>
internal sealed record ProbeRead(int Began, int Ended, string Entity, int State, int? Color = null);

/// <summary>The states that a watch has yielded, with 0 for a deletion.</summary>
internal sealed class ProbeWatch(IEnumerable<string> ids)
{
    public SortedDictionary<string, List<int>> States { get; } = new(ids.ToDictionary(id => id, _ => new List<int>(), StringComparer.Ordinal), StringComparer.Ordinal);

    /// <summary>When the first one came.</summary>
    public int FirstAt { get; set; } = int.MaxValue;

    public string? Token { get; set; }
}

/// <summary>What the clients of one cluster have seen.</summary>
/// <param name="Feed">The watch that replays every change.</param>
internal sealed record ProbeObservations(ProbeWatch Feed)
{
    public List<ProbeOperation> Operations { get; } = [];

    public List<ProbeRead> Reads { get; } = [];

    /// <summary>Lists as of one moment: the states by entity.</summary>
    public List<SortedDictionary<string, int>> Moments { get; } = [];

    public List<ProbeWatch> Watches { get; } = [];

    public List<(int Sender, string Key, string Answer)> ServiceCalls { get; } = [];

    /// <summary>Those of the cluster whose backup this one started from.</summary>
    public List<(int Sender, string Key, string Answer)> FormerServiceCalls { get; } = [];

    /// <summary>When the operator first forced the requeue of a letter that later work had overtaken.</summary>
    public int FirstForcedAt { get; set; } = int.MaxValue;

    /// <summary>For each entity, the periods of its timers that the dead letters have recorded as missed.</summary>
    public SortedDictionary<string, long> MissedPeriods { get; } = new(StringComparer.Ordinal);

    /// <summary>What a client could tell by itself.</summary>
    public List<(Symptom Symptom, string What)> Faults { get; } = [];
}

/// <summary>Numbers the events of a run, and keeps every run of a handler. It is the one service of a <see cref="Probe"/>.</summary>
internal sealed class ProbeHistory(SeededRandom random, ITraceWriter? trace) : IServiceProvider
{
    public SeededRandom Random => random;

    /// <summary>Only the first is ever deleted.</summary>
    public string[] Ids { get; } = [.. Enumerable.Range(random.Below(90), random.Between(2, 5)).Select(number => $"e{number:00}")];

    /// <inheritdoc cref="ProbeState.Padding"/>
    public string Padding => new('x', Ids.Length switch { 2 => 2048, 4 => 512, _ => 0 });

    public bool UsesCollections => Ids[0][^1] % 2 == 0;

    /// <summary>Runs that saw items of another version than their state.</summary>
    public List<string> TornReads { get; } = [];

    public SortedDictionary<int, ProbeRun> Runs { get; } = [];

    public int Last { get; private set; }

    /// <inheritdoc cref="ProbeRun.LatestTrueTime"/>
    public Func<DateTimeOffset> LatestTrueTime { get; set; } = () => DateTimeOffset.MaxValue;

    /// <summary>Whether an error of a node's time is that of most clocks.</summary>
    public Predicate<TimeSpan> IsErrorOfAll { get; init; } = _ => false;

    public int Next() => ++Last;

    public ProbeRun BeginRun(string entity, object cause, int parent, DateTimeOffset now)
    {
        DateTimeOffset latest = LatestTrueTime();
        var run = new ProbeRun(Next(), entity, cause, parent, now, random.Below(Probe.Colors))
        {
            IsLate = parent == 0 && (cause is ProbeRequest || (cause is ProbeMessage own && Runs[own.Sender].Entity == entity)),
            LatestTrueTime = latest,
            ErrorOfAll = IsErrorOfAll(now - latest) ? now - latest : TimeSpan.Zero,
        };
        trace?.Note($"{run}");
        return Runs[run.Number] = run;
    }

    public object? GetService(Type serviceType) => serviceType == typeof(ProbeHistory) ? this : null;
}
