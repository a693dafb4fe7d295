namespace ActorPhysics.Nodes.Replicas.Handoffs;

/// <summary>How long a courier waits for an answer, and after a failure.</summary>
internal static class CourierRetries
{
    private const int MostFailuresInARow = 12;

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(5);

    /// <summary>Null if the courier gives up. The config actor then orders the work again.</summary>
    public static TimeSpan? PauseAfter(int failuresInARow)
    {
        TimeSpan pause = ShortestPause * Math.Pow(2, failuresInARow - 1);
        return failuresInARow >= MostFailuresInARow ? null : pause < LongestPause ? pause : LongestPause;
    }
}
