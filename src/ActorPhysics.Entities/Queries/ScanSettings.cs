using ActorPhysics.Entities.Formats;

namespace ActorPhysics.Entities.Queries;

/// <summary>The arguments of <see cref="EntityQuery{TState}.Scan"/>.</summary>
internal sealed record ScanSettings<TState>(Func<TState, bool> Filter, int StatesPerSecond, IProgress<ScanProgress>? Progress)
{
    public const int DefaultStatesPerSecond = 5000;

    /// <summary>For each shard. A slow scan reads small batches, so that it comes in no bursts.</summary>
    public int MaxBatchRows => Math.Clamp(StatesPerSecond / 20, 1, EntityRequests.MaxPageRows);

    /// <summary>How long to wait after a batch that took some time itself.</summary>
    public TimeSpan PauseAfter(long rows, TimeSpan taken) => new(Math.Max(0, (rows * TimeSpan.TicksPerSecond / StatesPerSecond) - taken.Ticks));
}
