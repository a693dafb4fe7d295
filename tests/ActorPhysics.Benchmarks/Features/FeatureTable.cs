using System.Globalization;
using ActorPhysics.Testing;

namespace ActorPhysics.Benchmarks.Features;

/// <summary>Prints what each feature costs a cluster, through each interface. See docs/performance/costs.md.</summary>
internal sealed class FeatureTable(WebCluster cluster)
{
    private const int Callers = 32;
    private const int ChangesPerTurn = 2000;

    private static readonly int[] Sizes = [1, 10];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <param name="tool">The program of the command line.</param>
    /// <param name="titles">Parts of the titles of the rows to measure; none for all.</param>
    public static async Task PrintAsync(string tool, string[] titles)
    {
        await using var cluster = new WebCluster(tool);
        await cluster.StartAsync();
        var table = new FeatureTable(cluster);
        Console.WriteLine("| Feature | Least | `EntityClient` | HTTP | Region | KiB | Threads | Each second |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|---:|");
        foreach (Feature feature in Catalog.All.Where(each => titles is [] || titles.Any(each.Title.Contains)))
        {
            using var end = new CancellationTokenSource();
            Task beside = feature.Beside(cluster, end.Token);
            await table.PrintAsync(feature);
            await end.CancelAsync();
            await beside.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public static Task ForEachAsync(int count, Func<int, Task> operation) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = Callers }, async (i, _) => await operation(i));

    private static string Round(double value) =>
        value.ToString(value < 1 ? "F2" : value < 10 ? "F1" : "N0", CultureInfo.InvariantCulture);

    private static async Task AwaitRestAsync()
    {
        for (long pieces = -1; pieces != Workshop.Pieces; await Task.Delay(TimeSpan.FromMilliseconds(200)))
        {
            pieces = Workshop.Pieces;
        }
    }

    private async Task PrintAsync(Feature feature)
    {
        // These turns only have the code compiled.
        foreach (Way way in feature.Ways)
        {
            await MeasureAsync(feature, way, size: 2, share: 0.1);
        }

        await AwaitRestAsync();

        // The machine's speed drifts, so the unit is measured on both sides of each row.
        double unit = (await MeasureAsync(Catalog.Change, Way.Client, size: 1, share: 0.5)).CpuSeconds / 2;
        Dictionary<(Way, int), Usage> usage = [];
        foreach ((Way way, int size) in feature.Ways.SelectMany(way => Sizes.Select(size => (way, size))))
        {
            usage[(way, size)] = await MeasureAsync(feature, way, size, share: 1);
        }

        unit += (await MeasureAsync(Catalog.Change, Way.Client, size: 1, share: 0.5)).CpuSeconds / 2;
        string[] cells =
        [
            feature.Title,
            string.Join("; ", Sizes.Select(size => feature.Least(size).ToString("N0", CultureInfo.InvariantCulture))),
            .. Enum.GetValues<Way>().Select(way => Cell(way, each => each.CpuSeconds / unit)),
            Cell(Way.Client, each => each.Bytes / 1024),
            Cell(Way.Client, each => each.ThreadChanges),
            Cell(Way.Client, each => 1 / each.Seconds),
        ];
        Console.WriteLine($"| {string.Join(" | ", cells)} |");

        string Cell(Way way, Func<Usage, double> figure) => feature.Ways.Contains(way)
            ? string.Join("; ", Sizes.Select(size => Round(figure(usage[(way, size)]))))
            : "";
    }

    private async Task<Usage> MeasureAsync(Feature feature, Way way, int size, double share)
    {
        var turn = new Turn(cluster, way, size);
        int operations = feature.Operations?.Invoke(size) ?? ChangesPerTurn / Math.Max(1, feature.Least(size));
        operations = (int)Math.Ceiling(operations * share);
        await feature.Prepare(turn, operations);
        cluster.Route = number => feature.Run(turn, number);

        long pieces = Workshop.Pieces + ((long)operations * feature.Pieces(size));
        var before = Usage.SoFar();
        await ForEachAsync(operations, number => way == Way.Http
            ? cluster.PostAsync(number, feature.HasKey ? turn.IdOf(number) : null)
            : feature.Run(turn, number));
        using var patience = new CancellationTokenSource(Patience);
        while (Workshop.Pieces < pieces)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(5), patience.Token);
        }

        return Usage.SoFar().Since(before, operations);
    }
}
