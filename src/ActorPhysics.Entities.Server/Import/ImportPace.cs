namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// Makes an import yield to the cluster's clients. While the nodes ask for it, the import works in small waves and rests between them. The nodes
/// cannot rest by themselves, because a client would then always meet one that works.
/// </summary>
internal sealed class ImportPace(TimeProvider clock)
{
    // Many lines share each log entry and each fsync. The application's calls queue behind them, so their bytes are bounded too.
    private const int LinesAtOnce = 256;
    private const int BytesAtOnce = 1024 * 1024;
    private const int WavesPerWindow = 4;

    // A wave may miss the node that has the clients.
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(2);

    private volatile Request? _asked;
    private long? _waveBegan;

    /// <summary>Whether all lines under way must end before the next one begins.</summary>
    public bool Yields => _asked is { } asked && clock.GetElapsedTime(asked.At) < Memory + LongestRest;

    /// <summary>Callable from any thread.</summary>
    public void OnReply(uint restFactor)
    {
        if (restFactor > 0)
        {
            _asked = new Request(restFactor, clock.GetTimestamp());
        }
    }

    public bool IsFull(int lines, int bytes)
    {
        int part = Yields ? WavesPerWindow : 1;
        return lines >= LinesAtOnce / part || bytes >= BytesAtOnce / part;
    }

    public void OnLineBegun() => _waveBegan = Yields ? _waveBegan ?? clock.GetTimestamp() : null;

    /// <summary>Returns how long to rest.</summary>
    public TimeSpan EndWave()
    {
        TimeSpan rest = _waveBegan is { } began && _asked is { } asked && clock.GetElapsedTime(asked.At) < Memory
            ? clock.GetElapsedTime(began) * asked.Factor
            : TimeSpan.Zero;
        _waveBegan = null;
        return rest < LongestRest ? rest : LongestRest;
    }

    private sealed record Request(uint Factor, long At);
}
