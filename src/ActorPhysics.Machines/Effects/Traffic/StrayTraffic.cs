namespace ActorPhysics.Machines.Effects.Traffic;

/// <summary>
/// Counts the process's HTTP traffic outside the flow of any watched request. A handler that passes its requests to a background worker sends them
/// there, so the counts are all that tells it from a mock, which sends nothing.
/// </summary>
internal readonly record struct StrayTraffic(long Sends, long Rejections)
{
    private static long _sends;
    private static long _rejections;

    public static StrayTraffic SoFar => new(Volatile.Read(ref _sends), Volatile.Read(ref _rejections));

    public static void OnSent() => Interlocked.Increment(ref _sends);

    public static void OnAnswered(int status)
    {
        if (status is >= 400 and < 500)
        {
            Interlocked.Increment(ref _rejections);
        }
    }

    public StrayTraffic Since(StrayTraffic earlier) => new(Sends - earlier.Sends, Rejections - earlier.Rejections);
}
