using System.Diagnostics;
using System.Globalization;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using Xunit.Abstractions;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CausalChurnTests(ITestOutputHelper output)
{
    private const string Variable = "ACTORPHYSICS_CHURN";
    private const int Rounds = 10;
    private const long MiB = 1024 * 1024;

    [ChurnTheory]
    [BothHosts]
    public async Task Adding_and_removing_elements_leaves_memory_and_disk_bounded(Host host)
    {
        int perRound = int.Parse(Environment.GetEnvironmentVariable(Variable)!, CultureInfo.InvariantCulture) / Rounds;
        await using HostCluster cluster = await new HostCluster(host, settings: "spaces = [{ name = churn, mode = causal }]").StartAsync();
        var space = new CausalSpaceClient(await cluster.ConnectAsync(), "churn");
        await space.UpdateAsync(CrdtUpdate.Add("set", "kept"), replicas: 3);
        long heapBefore = GC.GetTotalMemory(forceFullCollection: true);
        for (int round = 1; round <= Rounds; round++)
        {
            var clock = Stopwatch.StartNew();
            await Parallel.ForAsync((round - 1) * perRound, round * perRound, new ParallelOptions { MaxDegreeOfParallelism = 500 }, async (element, cancellation) =>
            {
                await space.UpdateAsync(CrdtUpdate.Add("set", $"element-{element}"), cancellation: cancellation);
                await space.UpdateAsync(CrdtUpdate.Remove("set", $"element-{element}"), cancellation: cancellation);
            });
            double rate = 2 * perRound / clock.Elapsed.TotalSeconds;
            await HostCluster.UntilAsync(async () => (await space.StatusAsync()).Replicas.All(replica => replica.StableEvents == 1 + (2L * round * perRound)));

            (long heap, long disk) = (GC.GetTotalMemory(forceFullCollection: true) - heapBefore, cluster.DiskBytesOf(1));
            output.WriteLine($"{host}: {round * perRound} elements, {rate:F0} updates/s; heap of three nodes +{heap / MiB} MiB, disk of one {disk / MiB} MiB");
            Assert.True(heap < 96 * MiB && disk < 48 * MiB);
        }

        Assert.Equal(["kept"], (await space.ReadAsync(new CrdtQuery("set"))).Result.Elements);
    }

    private sealed class ChurnTheoryAttribute : TheoryAttribute
    {
        public ChurnTheoryAttribute() => Skip = Environment.GetEnvironmentVariable(Variable) is null ? $"It measures the whole process: set {Variable} and run it alone." : null;
    }
}
