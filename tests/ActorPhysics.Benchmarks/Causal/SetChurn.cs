using ActorPhysics.Akka.Testing;
using ActorPhysics.Client.Causal;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Benchmarks.Causal;

/// <summary>Adds and removes distinct elements of one set at three nodes, and prints memory and disk use after each tenth.</summary>
internal static class SetChurn
{
    public static async Task RunAsync(int elements)
    {
        CausalCounters space = await CausalCounters.StartAsync();
        await using TestCluster nodes = space.Nodes;
        Console.WriteLine("| Added and removed | Heap of all three nodes | Largest database | Most events retained |\n|---|---|---|---|");
        for (long tenth = 1; tenth <= 10; tenth++)
        {
            await Parallel.ForAsync(elements * (tenth - 1) / 10, elements * tenth / 10, new ParallelOptions { MaxDegreeOfParallelism = 384 }, async (i, cancellation) =>
            {
                CausalSpaceClient replica = space.Replicas[i % 3];
                await replica.UpdateAsync(CrdtUpdate.Add("set", $"element-{i}"), timeout: CausalCounters.Timeout, cancellation: cancellation);
                await replica.UpdateAsync(CrdtUpdate.Remove("set", $"element-{i}"), timeout: CausalCounters.Timeout, cancellation: cancellation);
            });
            long retained = (await space.Replicas[0].StatusAsync()).Replicas.Max(replica => replica.RetainedEvents);
            long diskBytes = nodes.Running.Select(node => new FileInfo(nodes.DatabaseOf(node))).Max(file => file.Directory!.GetFiles($"{file.Name}*").Sum(part => part.Length));
            Console.WriteLine($"| {elements * tenth / 10:N0} | {GC.GetTotalMemory(forceFullCollection: true) / 1e6:0.0} MB | {diskBytes / 1e6:0.0} MB | {retained:N0} |");
        }
    }
}
