namespace ActorPhysics.Hosting.Configuration;

/// <summary>The endpoint for health probes and metrics, served by the package ActorPhysics.Http.</summary>
public sealed record HttpSettings
{
    /// <summary>Null turns the endpoint off. Off loopback it serves HTTPS with the certificate of <see cref="TransportSettings.Tls"/>.</summary>
    public HostPort? Address { get; init; }

    /// <summary>Whether to serve HTTPS on loopback, too.</summary>
    public bool AlwaysTls { get; init; }

    /// <summary>
    /// What a viewer without a certificate must show to the dashboard. If it is null, each start draws one and logs
    /// it.
    /// </summary>
    public string? DashboardToken { get; init; }

    internal bool UsesTls => Address is { } address && (AlwaysTls || !address.IsLoopback);
}
