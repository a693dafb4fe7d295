using System.Diagnostics;

namespace ActorPhysics.Samples;

/// <summary>Compares what was found with what was expected, and prints the verdicts.</summary>
internal sealed class Checklist(CancellationToken cancellation)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public bool HasPassed { get; private set; } = true;

    /// <summary>The order of the items does not count, but their number does.</summary>
    public void Compare<T>(string claim, IEnumerable<T> expected, IEnumerable<T> found)
    {
        List<string> differences = Differences(expected, found);
        Console.WriteLine($"{(differences.Count == 0 ? "ok" : "FAILED")}: {claim}");
        differences.Take(10).ToList().ForEach(difference => Console.WriteLine($"    {difference}"));
        HasPassed &= differences.Count == 0;
    }

    /// <summary>Gives timers, messages and projections time to catch up.</summary>
    public async Task CompareSoonAsync<T>(string claim, IEnumerable<T> expected, Func<Task<IEnumerable<T>>> read)
    {
        var waiting = Stopwatch.StartNew();
        IEnumerable<T> found = await read();
        while (Differences(expected, found).Count > 0 && waiting.Elapsed < Patience)
        {
            await Task.Delay(250, cancellation);
            found = await read();
        }

        Compare(claim, expected, found);
    }

    private static List<string> Differences<T>(IEnumerable<T> expected, IEnumerable<T> found)
    {
        ILookup<T, T> wanted = expected.ToLookup(item => item);
        ILookup<T, T> present = found.ToLookup(item => item);
        return
        [
            .. from item in wanted.Concat(present).Select(equal => equal.Key).Distinct()
               where wanted[item].Count() != present[item].Count()
               select $"{item}: expected {wanted[item].Count()}, found {present[item].Count()}",
        ];
    }
}
