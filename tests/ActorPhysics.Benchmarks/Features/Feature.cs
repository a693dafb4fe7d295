namespace ActorPhysics.Benchmarks.Features;

/// <summary>One row of the table.</summary>
/// <param name="Least">The handlers that must commit in one operation of size N.</param>
/// <param name="Run">Does the operation with a number.</param>
internal sealed record Feature(string Title, Func<int, int> Least, Func<Turn, int, Task> Run)
{
    /// <summary>What the handlers count for one operation. The clock runs until all of it is done.</summary>
    public Func<int, int> Pieces { get; init; } = _ => 0;

    /// <summary>Runs before the clock does, with the number of operations that will follow.</summary>
    public Func<Turn, int, Task> Prepare { get; init; } = (_, _) => Task.CompletedTask;

    /// <summary>Runs during all turns of the feature.</summary>
    public Func<WebCluster, CancellationToken, Task> Beside { get; init; } = (_, _) => Task.CompletedTask;

    public Way[] Ways { get; init; } = [Way.Client, Way.Http, Way.Region];

    public bool HasKey { get; init; }

    /// <summary>The operations of one turn, if their least cost does not tell.</summary>
    public Func<int, int>? Operations { get; init; }
}
