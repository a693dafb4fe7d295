namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <summary>The cluster that wrote a data set.</summary>
/// <param name="Store"><c>akka</c>, or the journal kind of standalone nodes.</param>
/// <param name="HasSpace">Only for a single node: a config group stores the addresses of its peers, and tests run on other ports than the writer did.</param>
internal sealed record DataSet(string Store, int Nodes, bool HasSpace = false)
{
    public static IReadOnlyList<DataSet> All { get; } =
    [
        new("write-ahead", 1), new("write-ahead", 3), new("write-ahead", 1, HasSpace: true),
        new("sqlite", 3), new("sqlite", 1, HasSpace: true),
        new("akka", 3), new("akka", 1, HasSpace: true),
    ];

    public string Name => HasSpace ? $"{Store}-space" : $"{Store}-{Nodes}";

    public Cluster ClusterIn(string folder) => Store == "akka" ? new AkkaCluster(this, folder) : new StandaloneCluster(this, folder);
}
