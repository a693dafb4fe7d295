using ActorPhysics.Entities.Http.Overload;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Chooses the endpoints that shed load. By default those do that call the cluster through a client. See docs/guide/overload.md.</summary>
public static class AdmissionExtensions
{
    /// <summary>Counts requests while they run. An endpoint that asks an actor needs this to shed load.</summary>
    public static TBuilder WithAdmission<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new AdmissionMetadata(IsCounted: true));

    /// <summary>Lets every request to these endpoints run at once.</summary>
    public static TBuilder WithoutAdmission<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new AdmissionMetadata(IsCounted: false));
}
