using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Line.Effects;

namespace ActorPhysics.Protocol.Line.Roles;

/// <content>What a leader does in addition as the primary of a group with assigned authority.</content>
internal sealed partial class LeaderRole
{
    // Null for an elected leader.
    private readonly InSyncSet? _inSync;

    public override Assignment? Assignment => _inSync?.Current;

    public bool IsSettledPrimary => _inSync is { IsSettled: true };

    public override string? Obstacle => _inSync?.Obstacle;

    public override void OnConfigGroupAnswered(ConfigGroupAnswered answer)
    {
        if (_inSync is null)
        {
            return;
        }

        if (!_inSync.OnAnswer(answer))
        {
            Roles.Follow(answer.Assignment!.Epoch, ReplicaId.None, $"the config group has assigned {answer.Assignment}");
            return;
        }

        if (_inSync.Shortage is not null)
        {
            // They commit when enough copies are back, which may take longer than any client waits.
            Roles.Applier.AbandonWetWrites(State.Self);
        }

        ReviewInSync();
        UseSmallerSet();
        OrderTransfer();
    }

    /// <summary>The primary's work at each heartbeat. False if it has stepped down.</summary>
    private bool StaysPrimary(InSyncSet inSync)
    {
        if (inSync.CheckStall() is { } reason)
        {
            Roles.Follow(State.Epoch, ReplicaId.None, reason);
            return false;
        }

        inSync.Resend();
        ReviewInSync();
        UseSmallerSet();
        return Leads;
    }

    private void OnProgressOf(ReplicaId replica)
    {
        if (_inSync is not null && (_inSync.Current.Floor == default || !_inSync.Contains(replica)))
        {
            ReviewInSync();
        }
    }

    private void ReviewInSync()
    {
        if (!IsAsleep)
        {
            _inSync?.Review();
        }
    }

    /// <summary>Finishes the reads and commits that waited only for members that are no longer required.</summary>
    private void UseSmallerSet()
    {
        _reads.Confirm();
        SendRoundIfWanted();
        AdvanceCommit();
        if (_inSync!.ReadObstacle is not null)
        {
            _reads.RefuseAll(Refusal.Unavailable);
        }
    }

    /// <summary>Commands wait for copies. Repairs and changes of members bring those, so they must not wait for a commit.</summary>
    private void GoOnWithoutCommit()
    {
        _repairs.Confirm();
        GoOnWithMembership();
    }
}
