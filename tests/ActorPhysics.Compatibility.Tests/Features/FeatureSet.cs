namespace ActorPhysics.Compatibility.Tests.Features;

/// <summary>The cluster that wrote a data set of the features that came with release 0.2.0.</summary>
/// <param name="Store">The journal kind of standalone nodes, <c>akka</c> for Akka.Persistence.Sql on SQLite, or <c>akka-wal</c>.</param>
/// <param name="IsByzantine">One Byzantine group instead of all kinds of space: a cluster that has one cannot be backed up.</param>
/// <param name="HasEntities">One node with entities, which came with release 0.3.0.</param>
internal sealed record FeatureSet(string Store, bool IsByzantine = false, bool HasEntities = false)
{
    /// <summary>The data set that holds a backup file of the same name.</summary>
    public const string Backup = "backup";

    public static IReadOnlyList<string> Stores { get; } = ["write-ahead", "sqlite", "akka", "akka-wal"];

    public string Name => this switch
    {
        { IsByzantine: true } => $"{Store}-byzantine",
        { HasEntities: true } => $"{Store}-entities",
        _ => $"{Store}-features",
    };

    public int Nodes => this switch
    {
        { IsByzantine: true } => 4,
        { HasEntities: true } => 1,
        _ => 3,
    };

    public bool IsAkka => Store.StartsWith("akka", StringComparison.Ordinal);
}
