namespace ActorPhysics.Samples.Billing;

/// <summary>The configuration's section <c>Billing</c>.</summary>
public sealed class Settings
{
    public Uri? Provider { get; init; }

    /// <summary>Whether the dashboard shows entities to a browser on this machine.</summary>
    public bool IsDemo { get; init; }

    /// <summary>The unit of the waits between charges. The demo shortens it.</summary>
    public TimeSpan Day { get; init; } = TimeSpan.FromDays(1);

    /// <summary>How long an invoice waits for a webhook before it asks the provider.</summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromHours(1);
}
