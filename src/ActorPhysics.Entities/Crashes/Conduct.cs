namespace ActorPhysics.Entities.Crashes;

/// <summary>What the watcher has seen of one run so far. It is pure.</summary>
/// <param name="IsTrial">Whether the work is suspect, and has begun while no other suspect was at its start.</param>
internal readonly record struct Conduct(bool IsTrial)
{
    /// <summary>A kill falls into so short a time only by chance.</summary>
    public const int SuddenMs = 500;

    /// <summary>Whether the heap has grown by a quarter of its limit while the work computed, and is half full.</summary>
    public bool FillsHeap { get; private init; }

    /// <inheritdoc cref="Sign.Unhandled"/>
    public bool IsUnhandled { get; init; }

    public Sign SignWhileBlocked => this switch
    {
        { IsUnhandled: true } => Sign.Unhandled,
        { IsTrial: true } => Sign.Lasting,
        _ => Sign.Running,
    };

    public Sign SignWhileBusy => this switch
    {
        { FillsHeap: true } => Sign.FillsHeap,
        { IsTrial: true, BusyMs: < SuddenMs } => Sign.Sudden,
        _ => SignWhileBlocked,
    };

    private int BusyMs { get; init; }

    private float HeapGrowth { get; init; }

    /// <summary>The work has computed for some more time. The heap is given as a share of its limit.</summary>
    public Conduct After(int busyMs, float heapBefore, float heap)
    {
        float growth = Math.Max(0, HeapGrowth + heap - heapBefore);
        return this with { BusyMs = Math.Min(SuddenMs, BusyMs + busyMs), HeapGrowth = growth, FillsHeap = growth >= 0.25 && heap >= 0.5 };
    }
}
