namespace ActorPhysics.Actors.Replicas.Capacity;

/// <summary>How every kind of replica refuses growth. The wire has no outcome of its own for that.</summary>
internal static class QuotaRefusal
{
    private const string Prefix = "Quota reached: ";

    public static string Of(string quota) => $"{Prefix}{quota}. Reads and deletes still work.";

    public static bool Is(string detail) => detail.StartsWith(Prefix, StringComparison.Ordinal);
}
