using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Fitness;

/// <summary>How long a node must stay fit before it gets leaders again. The time doubles with each relapse.</summary>
internal sealed class Probation
{
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(16);
    private static readonly TimeSpan ForgivenAfter = TimeSpan.FromHours(1);

    private TimeSpan _length;
    private MonotonicTime? _end;

    public bool Lasts(MonotonicTime now) => now < _end;

    /// <summary>Trouble during a probation restarts it, and is no relapse.</summary>
    public void OnUnfit(MonotonicTime now)
    {
        if (_end is not { } end || now >= end + ForgivenAfter)
        {
            _length = Shortest;
        }
        else if (now >= end && _length < Longest)
        {
            _length *= 2;
        }

        _end = now + _length;
    }
}
