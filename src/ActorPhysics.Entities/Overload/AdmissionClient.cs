namespace ActorPhysics.Entities.Overload;

/// <summary>What admission needs of the service's client. A service of state machines has none.</summary>
internal static class AdmissionClient
{
    public static string? TenantOf(EntityClient? entities) => entities?.Caller.Tenants.TenantIn(RequestValues.All);

    /// <summary>A request that is not admitted never reaches the client, but its caller has met a failure.</summary>
    public static void CountRefusal(EntityClient? entities) =>
        entities?.Caller.Client.GetCore().Failures.Count("NotAdmitted");
}
