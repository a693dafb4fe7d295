using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Nodes.Replicas.Results;

/// <summary>On the leader: gives its state to followers that differ from the log. A build that differs again and again gets it ever less often.</summary>
internal sealed class StateDonor(ReplicaEngine engine)
{
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(1);

    private TimeSpan _pause = ShortestPause;
    private MonotonicTime _nextCapture;
    private MonotonicTime? _askedAt;

    /// <summary>Whether a follower has asked for the state lately.</summary>
    public bool WasAsked => _askedAt is { } asked && engine.Ports.Clock.Now.Since(asked) < Memory;

    /// <param name="isUrgent">The leader is about to hand over, and needs a successor.</param>
    public void OnAnswer(HeartbeatAnswer answer, bool isUrgent)
    {
        if (answer.WantedState == LogIndex.Zero || engine.Halt is not null || !engine.Results!.IsReference)
        {
            return;
        }

        MonotonicTime now = engine.Ports.Clock.Now;
        (_pause, _askedAt) = (WasAsked ? _pause : ShortestPause, now);
        if (engine.Boundaries.SnapshotThrough >= answer.WantedState)
        {
            engine.Step(new ReseedRequested(now, answer.Envelope.From));
        }
        else if (engine.Boundaries.Applied >= answer.WantedState && !engine.Stepper.IsCapturing && (isUrgent || now >= _nextCapture))
        {
            (_nextCapture, _pause) = (now + _pause, _pause * 2 < LongestPause ? _pause * 2 : LongestPause);
            engine.Step(new SnapshotRequested(now, isUrgent: true));
        }
    }
}
