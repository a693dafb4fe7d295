using ActorPhysics.Akka.Messages;
using ActorPhysics.Entities;

namespace ActorPhysics.Benchmarks.Features;

internal enum Way
{
    Client,
    Http,
    Region,
}

/// <summary>One measurement of a feature. Its ids are those of no other turn.</summary>
internal sealed class Turn(WebCluster cluster, Way way, int size)
{
    private static int _count;

    public string Name { get; } = $"t{++_count}";

    public int N => size;

    public WebCluster Cluster => cluster;

    public EntityClient Entities => cluster.Entities;

    public string IdOf(int number) => $"{Name}-{number}";

    /// <summary>Ids for one operation to send to, among 1,000 that all turns share.</summary>
    public static string[] Others(int number, int count) =>
        [.. Enumerable.Range(number * count, count).Select(place => $"other-{place % 1000}")];

    /// <param name="key">Behind HTTP, the request's header brings it instead.</param>
    public Task AskAsync<TEntity>(string id, object request, string? key = null)
        where TEntity : Entity => way == Way.Region
            ? cluster.AskRegionAsync<TEntity>(id, key is null ? request : new IdempotentRequest(key, request))
            : Entities.Get<TEntity>(id).AskAsync(request, way == Way.Client ? key : null);
}
