using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>The members that the runtime keeps in the state of every process.</summary>
internal sealed record ProcessMembers(
    string? Step, DateTimeOffset? StepSince, DateTimeOffset? OverdueAt, bool HasEnded)
{
    /// <summary>Null unless it is the state of a process that has made a step.</summary>
    public static StepView? ViewOf(ByteString state)
    {
        try
        {
            ProcessMembers? stored = state.IsEmpty
                ? null
                : JsonSerializer.Deserialize(state.Span, ProcessMembersJson.Default.ProcessMembers);
            long? overdueAtMs = stored?.OverdueAt?.ToUnixTimeMilliseconds();
            return stored is { Step: { } name, StepSince: { } since }
                ? new StepView(name, since.ToUnixTimeMilliseconds(), overdueAtMs, stored.HasEnded)
                : null;
        }
        catch (JsonException)
        {
            // Any other entity may use these names for something else.
            return null;
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ProcessMembers))]
internal sealed partial class ProcessMembersJson : JsonSerializerContext;
