using System.Text.Json.Serialization;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>What the pages about entities are sent. Page/application-views.d.ts declares the same shapes.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ApplicationView))]
[JsonSerializable(typeof(SearchView))]
[JsonSerializable(typeof(EntityView))]
internal sealed partial class ApplicationViews : JsonSerializerContext;

/// <summary>The rows of a table.</summary>
/// <param name="Note">Why some or all rows are missing; null if none is.</param>
internal sealed record Listing<TRow>(TRow[] Rows, string? Note);

/// <param name="Gaps">The nodes whose calls are not counted, each with the reason.</param>
/// <param name="Steps">Of the chosen type and request, oldest first. The last one is still being counted.</param>
internal sealed record ApplicationView(
    int CountedNodes,
    string[] Gaps,
    int StepSeconds,
    CallSummary Total,
    CallFigures[] Steps,
    RequestPanelRow[] Requests,
    Listing<BusyRow> Busiest,
    Listing<QueueRow> Destinations,
    Listing<RunningRow> Running,
    Listing<DeadLetterRow> DeadLetters,
    ConsumerRow[] Consumers,
    SetAsideRow[] SetAside,
    DeliveryRow[] Deliveries,
    CauseRow[] FailedRequests);

/// <summary>How the attempts at one destination have ended.</summary>
/// <param name="Failures">The most frequent cause comes first.</param>
internal sealed record DeliveryRow(string Destination, long Done, long Refused, long Postponed, CauseRow[] Failures);

/// <param name="IdleSeconds">Since the last failure of this cause.</param>
internal sealed record CauseRow(string Cause, long Count, ulong IdleSeconds);

internal sealed record SetAsideRow(EntityName Entity, string Description);

internal sealed record CallFigures(long Done, long Refused, long Failed, long Conflicts, double? MedianMs, double? P99Ms, int? LargestStateBytes);

/// <param name="Rate">The calls per second in the last minute.</param>
/// <param name="Figures">Of all steps together.</param>
internal sealed record CallSummary(double Rate, CallFigures Figures);

/// <param name="Calls">In each step, oldest first.</param>
internal sealed record RequestPanelRow(string Type, string Request, CallSummary Summary, long[] Calls);

internal sealed record EntityName(string Type, string Id);

/// <param name="Calls">A lower bound, for the last minute.</param>
internal sealed record BusyRow(EntityName Entity, long Calls);

/// <param name="IsNodeSilent">The call's node does not answer, and its shard has yet to give the attempt up.</param>
internal sealed record RunningRow(
    EntityName Owner,
    string Destination,
    string Request,
    string Node,
    bool IsNodeSilent,
    uint Attempt,
    ulong AgeSeconds);

internal sealed record DeadLetterRow(string Id, EntityName? Owner, string Queue, uint Attempts, ulong GivenUpAtMs, string Reason);

internal sealed record ConsumerRow(
    string Type, string Name, string Kind, long LagSeconds, bool HasFailed, bool IsStalled, string Error, StuckEvent? StuckAt);

internal sealed record StuckEvent(EntityName Entity, long Number);

/// <param name="Next">The id after which the next page begins; null on the last.</param>
/// <param name="Report">Null while a shard runs an earlier release.</param>
internal sealed record SearchView(FoundRow[] Rows, string? Next, ReportView? Report = null);

/// <param name="Processes">Those in the chosen step, or else the overdue ones.</param>
internal sealed record ReportView(Listing<StepRow> Steps, Listing<WaitingRow> Processes, Listing<FailingRow> Failures, Listing<EntityName> Paused);

/// <param name="HasMore">Whether the count is a lower bound.</param>
internal sealed record StepRow(string Step, long Count, bool HasMore);

internal sealed record WaitingRow(EntityName Entity, string Step, ulong SinceMs);

internal sealed record FailingRow(EntityName Entity, string Reason, uint Attempts, ulong SinceMs, bool IsGivenUp);

/// <param name="Preview">The beginning of the state.</param>
internal sealed record FoundRow(EntityName Entity, StepView? Step, string Preview, int StateBytes, ulong ChangedAtMs);

/// <summary>Where a process stands.</summary>
/// <param name="OverdueAtMs">Null if the step may wait for ever.</param>
internal sealed record StepView(string Name, long SinceMs, long? OverdueAtMs, bool HasEnded);

/// <param name="Next">Where the next page of all children begins; null unless this is a page before the last.</param>
internal sealed record ChildrenView(ChildRow[] Rows, bool HasMore, string? Next);

/// <param name="Absence">Why there is no state to read the step from; null if there is one.</param>
internal sealed record ChildRow(EntityName Entity, StepView? Step, string? Absence);

/// <param name="State">Null if the entity does not exist. It may still have events and owed work.</param>
internal sealed record EntityView(
    string Group,
    StateView? State,
    bool IsPaused,
    EntityName? Parent,
    ChildrenView Children,
    Listing<TimerView> Timers,
    Listing<PendingRow> Pending,
    Listing<RunningRow> Running,
    Listing<DeadLetterRow> DeadLetters,
    EventPanel[] Events,
    bool HasOlderEvents);

/// <param name="Json">Indented. It is text, because JavaScript would round large numbers.</param>
internal sealed record StateView(
    StepView? Step, string Json, string Version, int Bytes, ulong ChangedAtMs, CollectionSize[] Collections);

internal sealed record CollectionSize(string Name, bool IsList, long Count);

/// <param name="Name">Empty for the entity's expiry.</param>
/// <param name="PeriodMs">0 unless it repeats at a fixed period.</param>
internal sealed record TimerView(string Name, string Request, ulong DueAtMs, ulong PeriodMs, string? Cron, bool IsFired, bool IsDead);

/// <param name="Receiver">Null for a call to another system.</param>
internal sealed record PendingRow(
    string Queue, EntityName? Receiver, string Request, ulong SinceMs, uint Attempts, string? LastFailure, bool WaitsForLimit);

/// <param name="Name">Empty for the mark of an erasure.</param>
internal sealed record EventPanel(long Number, string Name, ulong AtMs, string Json);
