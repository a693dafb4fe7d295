using System.Text.Json;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Jobs;

/// <param name="After">The last id that the job has examined; null once it has examined all.</param>
/// <param name="Pause">What the rate allots to the batch that began at <paramref name="BeganAt"/>.</param>
/// <param name="Start">The <see cref="Types.StoredCause"/> of all its messages. Null in a job of release 0.5.0, where each batch is a cause.</param>
[MaySkipPeriods]
internal sealed record ContinueJob<TMessage>(StartJob<TMessage> Job, string? After, DateTimeOffset BeganAt, TimeSpan Pause, string? Start = null);

/// <summary>The rest of a job that release 0.6.0 has held. Only a forced requeue delivers it.</summary>
internal sealed record HeldJob<TMessage>(StartJob<TMessage> Job, string After, string? Start);

/// <summary>An entity that may have been a receiver, and that a restore had erased when the job came to it.</summary>
internal sealed record PassedOver<TMessage>(TMessage Message, string Id, string? Start);

/// <summary>What the scheduler knows of a job's messages to itself.</summary>
internal static class JobMessages
{
    public static bool IsContinuation(Message message) => message.Name.StartsWith($"{nameof(ContinueJob<>)}<", StringComparison.Ordinal);

    public static bool IsHold(Message message) => message.Name.StartsWith($"{nameof(HeldJob<>)}<", StringComparison.Ordinal);

    public static string ReasonOfHold(Message hold)
    {
        using var json = JsonDocument.Parse(hold.Json.Memory);
        string receivers = json.RootElement.TryGetProperty("after", out JsonElement id) && id.GetString() is [_, ..] after
            ? $"Its receivers after '{after}'"
            : "All its receivers";
        return $"{receivers} may have had its message beside release 0.5.0, and would repeat their calls under other idempotency keys. "
            + "Requeue this with --force to go on, or drop it and stop the job.";
    }
}
