namespace ActorPhysics.Cli.Bench;

/// <summary>How hard a cluster is driven, and for how long.</summary>
/// <param name="Clients">How many requests may be under way at once.</param>
/// <param name="Connections">How many connections, each with a session of its own, they share.</param>
/// <param name="PerSecond">
/// Null is a closed loop: each client sends its next request when the last is answered. Otherwise requests are due at this rate, whatever the cluster does.
/// </param>
internal sealed record LoadPlan(int Clients, int Connections, TimeSpan WarmUp, TimeSpan Duration, double? PerSecond);

/// <summary>What is asked of the cluster. A new kind of benchmark is a workload and a line in <c>BenchCommand</c>.</summary>
internal interface IBenchWorkload
{
    /// <summary>What it does, in a word or two.</summary>
    string Name { get; }

    /// <summary>The kinds of operations in it, each of which is measured by itself.</summary>
    IReadOnlyList<string> Operations { get; }

    /// <summary>Brings the cluster into the state that the workload begins with. Called once, before the warm-up.</summary>
    Task PrepareAsync(Client.ActorPhysicsClient client, CancellationToken cancellation);

    /// <summary>Looks at what the cluster holds when all clients have ended.</summary>
    /// <returns>What is wrong with it; null when nothing is.</returns>
    Task<string?> CheckAsync(Client.ActorPhysicsClient client, CancellationToken cancellation) => Task.FromResult<string?>(null);

    /// <summary>One of the clients; it is asked for one operation at a time.</summary>
    IWorkloadClient CreateClient(Client.ActorPhysicsClient client, int number);
}

/// <summary>One client of a workload.</summary>
internal interface IWorkloadClient
{
    /// <summary>
    /// Runs one operation to its end, with as few awaits in between as can be: under overload most operations fail, and each await throws again.
    /// </summary>
    /// <param name="kind">Its place in <see cref="IBenchWorkload.Operations"/>.</param>
    /// <returns>The last answer, at which nobody looks.</returns>
    /// <exception cref="Client.RequestException">It was refused, or nobody knows what became of it.</exception>
    ValueTask<Client.Reply<ReadOnlyMemory<byte>>> RunAsync(out int kind);
}
