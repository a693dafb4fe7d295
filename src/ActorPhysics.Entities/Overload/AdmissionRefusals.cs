namespace ActorPhysics.Entities.Overload;

/// <summary>An HTTP request that is not admitted never reaches the client, but its caller has met a failure.</summary>
internal static class AdmissionRefusals
{
    public static void CountIn(EntityClient? entities) =>
        entities?.Caller.Client.GetCore().Failures.Count("NotAdmitted");
}
