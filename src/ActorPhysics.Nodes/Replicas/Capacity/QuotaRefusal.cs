namespace ActorPhysics.Nodes.Replicas.Capacity;

/// <summary>The words in which every kind of replica refuses growth.</summary>
internal static class QuotaRefusal
{
    public static string Of(string quota) => $"Quota reached: {quota}. Reads and deletes still work.";
}
