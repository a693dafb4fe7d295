using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Entities;

/// <summary>The running calls in <c>outbox</c> and <c>entities show</c>.</summary>
internal static class RunningCalls
{
    public const int MaxOfEntity = 50;

    /// <summary>Null if the client may not read the outbox.</summary>
    public static async Task<IReadOnlyList<ListedAttempt>?> ReadAsync(
        ActorPhysicsClient client, GroupId shard, string entity, CancellationToken cancellation)
    {
        try
        {
            return (await new OutboxClient(client, shard) { Owner = entity }.ReadAsync(MaxOfEntity, cancellation)).Running;
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.NotAuthorized)
        {
            return null;
        }
    }

    public static string LineOf(ListedAttempt call) =>
        $"{call.Request} from {call.Owner} to {call.Destination}, attempt {call.Attempt} on {call.Node} for {call.AgeMs / 1000} s";

    public static JsonObject ToJson(ListedAttempt call) => new()
    {
        ["id"] = call.Id.ToString(),
        ["destination"] = call.Destination,
        ["owner"] = call.Owner,
        ["request"] = call.Request,
        ["node"] = call.Node.Value,
        ["attempt"] = call.Attempt,
        ["ageSeconds"] = call.AgeMs / 1000.0,
    };
}
