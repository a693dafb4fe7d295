using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>The lines of <c>entities status</c> and <c>entities show</c>.</summary>
internal static class ProgressText
{
    /// <param name="step">Empty if the report lists the overdue processes.</param>
    public static IEnumerable<string> Of(TypeReport report, string step) =>
    [
        .. report is { Steps.Count: 0, IsIncomplete: false } ? [] : StepsOf(report, step),
        .. FailuresOf(report),
        .. Section("paused", report.Paused.Select(IdOf), report.HasMorePaused),
    ];

    public static IEnumerable<string> Of(EntityDetails entity, TypeReport report, IReadOnlyList<ListedAttempt>? running) =>
    [
        $"state: {(entity.Row.Version == 0 ? "none" : EntityLine.TextOf(entity.Row.State))}",
        $"paused: {(entity.IsPaused ? "yes" : "no")}",
        .. entity.Parent.IsEmpty ? [] : Section("parent", [entity.Parent.ToStringUtf8()], hasMore: false),
        .. entity.Children is [] ? [] : Section("children", entity.Children.Select(key => key.ToStringUtf8()), entity.HasMoreChildren),
        .. Section("timers", entity.Timers.Select(timer => $"{TimeOf(timer.Due)}  {NameOr(timer.Name, "(expiry)")}"), entity.HasMoreTimers),
        .. Section("owed", entity.Pending.Select(LineOf), entity.HasMorePending),
        .. RunningOf(running),
        .. FailuresOf(report),
        .. Section("events, newest first", entity.Events.Select(LineOf), entity.HasOlderEvents),
    ];

    public static string IdOf(ByteString key) => key.ToStringUtf8().Split('/', 2)[1];

    public static string TimeOf(ulong time) => ArchiveTime.Text(new LogTime(Math.Min(time, EntityRequests.MaxTime - 1)));

    public static string TargetOf(PendingWork work) => work.Receiver.IsEmpty ? work.Queue : work.Receiver.ToStringUtf8();

    private static IEnumerable<string> StepsOf(TypeReport report, string step) =>
    [
        .. Section("steps", report.Steps.Select(each => $"{each.Step}  {(each.HasMore ? "more than " : "")}{each.Count}"), report.IsIncomplete),
        .. Section(
            step == "" ? "overdue" : $"in {step}",
            report.Processes.Select(row => $"{IdOf(row.Key)}  {row.Step} since {TimeOf(row.Since)}"),
            report.HasMoreProcesses),
    ];

    private static IEnumerable<string> RunningOf(IReadOnlyList<ListedAttempt>? calls) => calls switch
    {
        null => ["running: not shown without the role admin"],
        [] => [],
        _ => Section("running", calls.Select(RunningCalls.LineOf), hasMore: calls.Count == RunningCalls.MaxOfEntity),
    };

    private static IEnumerable<string> FailuresOf(TypeReport report) => Section(
        "failing",
        report.Failures.Select(row => $"{row.Work.LastFailure} ({ProgressOf(row)})"),
        report.MayHaveMoreFailures);

    private static string ProgressOf(FailureRow row) =>
        (row.Work.Receiver == row.Owner ? "" : $"from {row.Owner.ToStringUtf8()} to {TargetOf(row.Work)}, ")
        + (row.DeadLetter == "" ? $"owed since {TimeOf(row.Work.Since)}" : $"dead letter {row.DeadLetter}");

    private static string LineOf(PendingWork work) => $"{TimeOf(work.Since)}  {work.Request} to {TargetOf(work)}, {work.Attempts} failed attempt(s)"
        + (work.WaitsForLimit ? ", waiting for max-running-per-key" : "");

    private static string LineOf(EventRow row) => $"{TimeOf(row.Time)}  {NameOr(row.Event.Name, "(erased)")}  {row.Event.Json.ToStringUtf8().Trim()}";

    private static string NameOr(string name, string ifEmpty) => name == "" ? ifEmpty : name;

    private static IEnumerable<string> Section(string title, IEnumerable<string> rows, bool hasMore)
    {
        string[] lines = [.. (hasMore ? rows.Append("(this list may be incomplete)") : rows).Select(row => $"  {row}")];
        return lines is [] ? [$"{title}: none"] : [$"{title}:", .. lines];
    }
}
