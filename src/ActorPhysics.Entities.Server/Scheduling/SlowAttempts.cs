using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>
/// Finds the deliveries of one queue whose handler probably waits for something, and gives their slots to others. It compares them with the quickest
/// recent ones, because more attempts would only add to an overload that makes all of them slow.
/// </summary>
internal sealed class SlowAttempts(Throttle throttle)
{
    public static readonly TimeSpan ShortestLimit = TimeSpan.FromMilliseconds(250);

    private const int MaxPerEntity = 8;
    private const int LimitInLatencies = 4;

    private static readonly TimeSpan ShortestMemory = TimeSpan.FromSeconds(2);

    private readonly Dictionary<ByteString, int> _slowByEntity = [];

    // Oldest first.
    private readonly LinkedList<Attempt> _running = [];
    private int _slow;

    // It falls at once, and rises slowly.
    private TimeSpan _latency;
    private MonotonicTime _measuredAt;

    /// <summary>The messages of many senders to one entity that hangs would take every slot.</summary>
    public bool IsHanging(ByteString entity) => _slow > 0 && _slowByEntity.GetValueOrDefault(entity) >= MaxPerEntity;

    public void Begin(Attempt attempt) => attempt.Place = _running.AddLast(attempt);

    public void End(Attempt attempt, DeliveryOutcome outcome, MonotonicTime now)
    {
        if (attempt.Stage == AttemptStage.Running)
        {
            _running.Remove(attempt.Place!);
        }
        else
        {
            _slow--;
            if (--_slowByEntity[attempt.Item.Call.Key] == 0)
            {
                _slowByEntity.Remove(attempt.Item.Call.Key);
            }
        }

        if (outcome == DeliveryOutcome.Delivered)
        {
            TimeSpan took = now.Since(attempt.Began);
            _latency = took < _latency || _measuredAt == default ? took : _latency + ((took - _latency) / 8);
            _measuredAt = now;
        }
    }

    public void FreeSlots(ShardView view)
    {
        TimeSpan limit = LimitAt(view.Now);
        while (_slow < view.MaxSlow && _running.First is { Value: var oldest } && view.Now >= oldest.Began + limit)
        {
            _running.RemoveFirst();
            oldest.Stage = AttemptStage.Slow;
            throttle.End(DeliveryOutcome.Delivered);
            _slow++;
            _slowByEntity[oldest.Item.Call.Key] = _slowByEntity.GetValueOrDefault(oldest.Item.Call.Key) + 1;
        }
    }

    /// <summary>When the next attempt may count as slow.</summary>
    public MonotonicTime NextCheck(ShardView view) =>
        _slow < view.MaxSlow && _running.First is { } oldest ? oldest.Value.Began + LimitAt(view.Now) : MonotonicTime.Never;

    private TimeSpan LimitAt(MonotonicTime now)
    {
        TimeSpan limit = _latency * LimitInLatencies;
        bool isRecent = now.Since(_measuredAt) < limit + ShortestMemory;
        return isRecent && limit > ShortestLimit ? limit : ShortestLimit;
    }
}
