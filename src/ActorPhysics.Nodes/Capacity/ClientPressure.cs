using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Capacity;

/// <summary>How the clients of a node's entities fare.</summary>
internal enum Pressure
{
    /// <summary>No client calls.</summary>
    None,

    /// <summary>Clients call, and some get quick answers.</summary>
    Calling,

    /// <summary>No call has had a quick answer for a while, so there is a queue that does not drain.</summary>
    Waiting,
}

/// <summary>
/// What a node's background work yields to. It goes by how long the quickest calls wait. All loops may use it
/// without a lock, since the next call mends a lost update. See docs/design/overload.md.
/// </summary>
internal sealed class ClientPressure
{
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestMemory = TimeSpan.FromSeconds(2);

    // A call whose replica fails gets no answer.
    private static readonly TimeSpan LongestCall = TimeSpan.FromSeconds(10);

    private MonotonicTime _openUntil;
    private MonotonicTime _callingUntil;
    private MonotonicTime _quickAt;
    private MonotonicTime _importsUntil;
    private ulong _importer;

    public Pressure At(MonotonicTime now)
    {
        if (now >= _openUntil && now >= _callingUntil)
        {
            return Pressure.None;
        }

        return now - _quickAt > Interval ? Pressure.Waiting : Pressure.Calling;
    }

    public void OnCall(MonotonicTime now)
    {
        _quickAt = At(now) == Pressure.None ? now : _quickAt;
        _openUntil = now + LongestCall;
    }

    /// <summary>After a long wait, other calls are probably still open, and the client's next one is as late.</summary>
    public void OnAnswer(TimeSpan waited, MonotonicTime now)
    {
        _quickAt = waited <= Quick ? now : _quickAt;
        _openUntil = now;
        _callingUntil = MonotonicTime.Max(_callingUntil, now + Interval + (waited < LongestMemory ? waited : LongestMemory));
    }

    public void OnRepair(ulong requester, MonotonicTime now)
    {
        _importer = requester;
        _importsUntil = now + LongestMemory;
    }

    /// <summary>A read has to be parsed to tell whether a client waits for it, which pays only beside somebody else's import.</summary>
    public bool CountsReadsOf(ulong requester, MonotonicTime now) => now < _importsUntil && requester != _importer;
}
