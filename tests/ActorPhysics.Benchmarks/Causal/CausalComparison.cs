using System.Diagnostics;
using ActorPhysics.Akka.Testing;

namespace ActorPhysics.Benchmarks.Causal;

/// <summary>Runs one workload on a causal space and then on Akka.DistributedData, and prints a row for each (docs/engine/crdts.md).</summary>
/// <param name="patience">The limit of each phase. A figure that it cuts short is marked.</param>
internal sealed class CausalComparison(int keys, TimeSpan patience)
{
    private const int InFlight = 192;

    private static readonly TimeSpan ShortestPartition = TimeSpan.FromSeconds(3);

    public async Task RunAsync(string tuning)
    {
        using var sockets = new SocketBytes();
        Console.WriteLine("| System | Keys | Updates per second | Bytes sent per update | Converged after the load | Converged after a partition |\n|---|---|---|---|---|---|");
        await MeasureAsync("ActorPhysics (SQLite)", await CausalCounters.StartAsync(), sockets);
        DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-ddata-");
        try
        {
            await MeasureAsync("Akka.DistributedData (LMDB)", await DistributedDataCounters.StartAsync(folder.FullName, tuning), sockets);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task MeasureAsync(string name, ICounters counters, SocketBytes sockets)
    {
        await using TestCluster nodes = counters.Nodes;
        int warm = await ForEachAsync(Math.Min(keys, 3000), i => counters.IncrementAsync((i % 3) + 1, "warm-up-0"));
        await ConvergeAsync(counters, "warm-up", 1, warm);

        double bytesBefore = await sockets.ReadAsync();
        var clock = Stopwatch.StartNew();
        int written = await ForEachAsync(keys, i => counters.IncrementAsync((i % 3) + 1, $"key-{i}"));
        double rate = written / clock.Elapsed.TotalSeconds;
        TimeSpan? spread = await ConvergeAsync(counters, "key", written, 1);
        double bytes = (await sockets.ReadAsync() - bytesBefore) / written;
        Console.Write($"| {name} | {written:N0} | {rate:N0} | {(spread is null ? "over " : "")}{bytes:N0} | {Show(spread)} | ");

        await nodes.PartitionAsync(3);
        Task partition = Task.Delay(ShortestPartition);
        int changed = await ForEachAsync(Math.Max(1, written / 10), i => Task.WhenAll(counters.IncrementAsync(1, $"key-{i}"), counters.IncrementAsync(3, $"key-{i}")));
        await partition;
        await nodes.HealAsync();
        Console.WriteLine($"{Show(await ConvergeAsync(counters, "key", changed, 3))} |");
    }

    /// <summary>The time until every node has read the value from every key; null if patience ran out.</summary>
    private async Task<TimeSpan?> ConvergeAsync(ICounters counters, string prefix, int count, long expected)
    {
        var clock = Stopwatch.StartNew();
        await ForEachAsync(3 * count, async i =>
        {
            while (await counters.ReadAsync((i % 3) + 1, $"{prefix}-{i / 3}") != expected && clock.Elapsed < patience)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100));
            }
        });
        return clock.Elapsed < patience ? clock.Elapsed : null;
    }

    /// <summary>Returns how many ran before patience ran out.</summary>
    private async Task<int> ForEachAsync(int count, Func<int, Task> action)
    {
        var clock = Stopwatch.StartNew();
        int started = 0;
        await Task.WhenAll(Enumerable.Range(0, InFlight).Select(async _ =>
        {
            while (clock.Elapsed < patience && Interlocked.Increment(ref started) is var next && next <= count)
            {
                await action(next - 1);
            }
        }));
        return Math.Min(started, count);
    }

    private string Show(TimeSpan? time) => time is { } known ? $"{known.TotalSeconds:0.0} s" : $"over {patience.TotalSeconds:0} s";
}
