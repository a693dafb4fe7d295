using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Predicts from a handler's past calls whether its next one only reads. A wrong prediction costs a second run and never a wrong result, so
/// threads may lose each other's updates.
/// </summary>
internal sealed class ReadPredictor(EntityType type)
{
    private const int ReadsAfterChange = 1000;
    private const int ReadsAfterFailure = 16;

    // How many more calls must only read on the leader.
    private volatile int _awaitedReads = 1;

    public EntityType Type => type;

    public bool ExpectsRead => _awaitedReads <= 0;

    /// <summary>Takes the reply to a call without a key or a second copy. The leader records such a reply only with a change.</summary>
    public void OnLeaderReplied(CallReply reply)
    {
        if (reply is { Kind: ReplyKind.Done, IsRecorded: true })
        {
            OnNeededLeader();
        }
        else if (reply.Kind == ReplyKind.Done && !ExpectsRead)
        {
            _awaitedReads--;
        }
    }

    public void OnNeededLeader() => _awaitedReads = ReadsAfterChange;

    /// <summary>The handler threw on this node, or was slow.</summary>
    public void OnFailed() => _awaitedReads = Math.Max(_awaitedReads, ReadsAfterFailure);
}
