using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Counts how attempts or requests have ended in the last five minutes. Thread-safe.</summary>
internal sealed class RecentEnds(Func<LogTime> now)
{
    /// <summary>Each kind has its own bound, so that many healthy destinations cannot hide one that fails.</summary>
    public const int MaxTopicsOfKind = 40;

    private const uint Steps = 30;
    private const uint StepMs = 10_000;
    private const string Other = "$other";

    private readonly Lock _gate = new();
    private readonly Dictionary<Topic, Window> _windows = [];

    public void Add(string destination, EndKind kind, string cause)
    {
        ulong nowMs = now().UnixMilliseconds;
        var topic = new Topic(destination, kind, cause);
        lock (_gate)
        {
            if (!_windows.ContainsKey(topic))
            {
                DropExpired(nowMs);
                bool isFull = _windows.Keys.Count(each => each.Kind == kind) >= MaxTopicsOfKind;
                topic = isFull ? new Topic(Other, kind, Other) : topic;
                _windows.TryAdd(topic, new Window());
            }

            _windows[topic].Add(nowMs);
        }
    }

    public EndCount[] Read()
    {
        ulong nowMs = now().UnixMilliseconds;
        lock (_gate)
        {
            DropExpired(nowMs);
            return
            [
                .. _windows.Select(each => new EndCount
                {
                    Destination = each.Key.Destination,
                    Kind = each.Key.Kind,
                    Cause = each.Key.Cause,
                    Count = each.Value.CountAt(nowMs),
                    IdleMs = nowMs - Math.Min(nowMs, each.Value.LastMs),
                }),
            ];
        }
    }

    private void DropExpired(ulong nowMs)
    {
        foreach ((Topic topic, Window window) in _windows)
        {
            if (!IsRecent(window.LastMs / StepMs, nowMs))
            {
                _windows.Remove(topic);
            }
        }
    }

    private static bool IsRecent(ulong step, ulong nowMs) => step + Steps > nowMs / StepMs;

    private readonly record struct Topic(string Destination, EndKind Kind, string Cause);

    private sealed class Window
    {
        private readonly (ulong Number, long Count)[] _steps = new (ulong, long)[Steps];

        public ulong LastMs { get; private set; }

        public void Add(ulong nowMs)
        {
            ulong number = nowMs / StepMs;
            ref (ulong Number, long Count) step = ref _steps[number % Steps];
            step = (number, step.Number == number ? step.Count + 1 : 1);
            LastMs = nowMs;
        }

        public long CountAt(ulong nowMs) => _steps.Where(step => IsRecent(step.Number, nowMs)).Sum(step => step.Count);
    }
}
