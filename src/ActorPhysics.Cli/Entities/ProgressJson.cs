using System.Text.Json.Nodes;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Cli.Entities.ProgressText;

namespace ActorPhysics.Cli.Entities;

/// <summary>The JSON of <c>entities status</c> and <c>entities show</c>.</summary>
internal static class ProgressJson
{
    public static JsonObject Of(TypeReport report) => new()
    {
        ["steps"] = JsonText.ArrayOf(report.Steps, each => new JsonObject
        {
            ["step"] = each.Step,
            ["count"] = each.Count,
            ["hasMore"] = each.HasMore || report.IsIncomplete,
        }),
        ["processes"] = JsonText.ArrayOf(report.Processes, row => new JsonObject
        {
            ["id"] = IdOf(row.Key),
            ["step"] = row.Step,
            ["since"] = TimeOf(row.Since),
            ["overdueAt"] = row.OverdueAt == 0 ? null : TimeOf(row.OverdueAt),
        }),
        ["failing"] = JsonText.ArrayOf(report.Failures, Of),
        ["paused"] = new JsonArray([.. report.Paused.Select(key => JsonValue.Create(IdOf(key)))]),
        ["mayHaveMore"] = report.HasMoreProcesses || report.MayHaveMoreFailures || report.HasMorePaused || report.IsIncomplete,
    };

    public static JsonObject Of(EntityDetails entity, TypeReport report, IReadOnlyList<ListedAttempt>? running) => new()
    {
        ["state"] = ValueOf(entity.Row.State),
        ["isPaused"] = entity.IsPaused,
        ["parent"] = entity.Parent.IsEmpty ? null : entity.Parent.ToStringUtf8(),
        ["children"] = new JsonArray([.. entity.Children.Select(key => JsonValue.Create(key.ToStringUtf8()))]),
        ["timers"] = JsonText.ArrayOf(entity.Timers, timer => new JsonObject { ["name"] = timer.Name, ["due"] = TimeOf(timer.Due) }),
        ["owed"] = JsonText.ArrayOf(entity.Pending, Of),
        ["running"] = running is null ? null : JsonText.ArrayOf(running, RunningCalls.ToJson),
        ["failing"] = JsonText.ArrayOf(report.Failures, Of),
        ["events"] = JsonText.ArrayOf(entity.Events, row => new JsonObject
        {
            ["number"] = row.Number,
            ["time"] = TimeOf(row.Time),
            ["name"] = row.Event.Name,
            ["data"] = ValueOf(row.Event.Json),
        }),
        ["mayHaveMore"] = entity.HasMoreTimers || entity.HasMorePending || entity.HasOlderEvents || entity.HasMoreChildren
            || report.MayHaveMoreFailures,
    };

    private static JsonNode? ValueOf(ByteString json) => json.IsEmpty ? null : JsonNode.Parse(json.Span);

    private static JsonObject Of(PendingWork work) => new()
    {
        ["request"] = work.Request,
        ["to"] = TargetOf(work),
        ["since"] = TimeOf(work.Since),
        ["attempts"] = work.Attempts,
        ["waitsForLimit"] = work.WaitsForLimit,
        ["reason"] = work.LastFailure == "" ? null : work.LastFailure,
    };

    private static JsonObject Of(FailureRow row)
    {
        JsonObject json = Of(row.Work);
        json["id"] = IdOf(row.Key);
        json["deadLetter"] = row.DeadLetter == "" ? null : row.DeadLetter;
        return json;
    }
}
