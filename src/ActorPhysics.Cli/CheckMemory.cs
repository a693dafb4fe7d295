using ActorPhysics.Checking;

namespace ActorPhysics.Cli;

/// <summary>The memory budget of <c>check</c>, which the history and the search share.</summary>
/// <param name="requestedMiB">The value of <c>--memory</c>, if given.</param>
internal sealed class CheckMemory(int? requestedMiB)
{
    private readonly long _baselineBytes = GC.GetTotalMemory(forceFullCollection: true);

    /// <summary>What the container, the heap limit or the machine allows, less a quarter for the garbage collector.</summary>
    public static long AvailableBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 * 3;

    public long TotalBytes { get; } = Math.Clamp((long?)requestedMiB << 20 ?? long.MaxValue, 0, AvailableBytes);

    /// <exception cref="InsufficientMemoryException">The history read so far leaves no room for a search.</exception>
    public void ThrowIfExhausted()
    {
        // The gap between the two thresholds keeps full collections rare.
        if (UsedBytes(collect: false) > TotalBytes && UsedBytes(collect: true) > TotalBytes / 8 * 7)
        {
            throw new InsufficientMemoryException();
        }
    }

    /// <summary>What is left once the history is in memory.</summary>
    public CheckBudget SearchBudget() => CheckBudget.Default with
    {
        MemoryBytes = Math.Clamp(TotalBytes - UsedBytes(collect: true), 0, requestedMiB is null ? CheckBudget.Default.MemoryBytes : TotalBytes),
    };

    private long UsedBytes(bool collect)
    {
        if (collect)
        {
            GC.Collect();
        }

        return GC.GetTotalMemory(forceFullCollection: false) - _baselineBytes;
    }
}
