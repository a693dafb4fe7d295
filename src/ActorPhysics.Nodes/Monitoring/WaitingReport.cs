using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>The lines of a <see cref="WaitingList"/> that the command line and the dashboard share.</summary>
internal static class WaitingReport
{
    public static string LineOf(LostPeriod lost)
    {
        string what = lost.Rewind.Entities > 0 && lost.Name != "upgrade"
            ? $"put-back {lost.Name} of {lost.Rewind.Entities} entities"
            : lost.Name;
        string released =
            lost.Rewind.Released.Count == 0 ? "" : $"; released: {string.Join(", ", lost.Rewind.Released)}";
        return $"{what}: the history from {TextOf(lost.From)} to {TextOf(lost.To)} is lost{released}";
    }

    public static string JsonOf(WaitingCall call) => new JsonObject
    {
        ["destination"] = call.Destination,
        ["key"] = call.Key,
        ["entity"] = call.Entity,
        ["receiver"] = call.Receiver,
        ["requestType"] = call.RequestType,
        ["request"] = RequestOf(call),
        ["since"] = TextOf(call.Since),
        ["rewind"] = LostPeriod.NameOf(call.Item.Rewind),
        ["released"] = call.IsReleased,
    }.ToJsonString();

    private static string TextOf(DateTimeOffset? time) =>
        time is { } known ? ArchiveTime.Text(new LogTime((ulong)known.ToUnixTimeMilliseconds())) : "an unknown time";

    /// <summary>A state machine's effect may hold any bytes, which then appear as text.</summary>
    private static JsonNode? RequestOf(WaitingCall call)
    {
        try
        {
            return call.Request is "" ? null : JsonNode.Parse(call.Request);
        }
        catch (JsonException)
        {
            return call.Request;
        }
    }
}
