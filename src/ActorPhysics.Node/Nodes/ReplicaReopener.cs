using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Stores;
using ActorPhysics.Core;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>
/// Decides what follows a replica's failure. One whose store failed is recovered again from its newest checkpoint and its log, as at a start. For
/// other failures it says whether a restart of the process would help. Used on the node's loop. See docs/design/disk-storage.md.
/// </summary>
internal sealed class ReplicaReopener(HostedGroup group) : ITimerTarget
{
    private const int FailuresBeforeRestart = 5;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(8);

    // A replica that has run for this long was mended, and its next failure is a new one.
    private static readonly TimeSpan Probation = TimeSpan.FromMinutes(1);

    private TimeSpan _pause = FirstPause;
    private int _failuresWithRoom;
    private MonotonicTime? _reopenedAt;
    private bool _isWaiting;
    private bool _hasFoundDamage;

    // Found just before an attempt, and good for that attempt only.
    private bool _isSoundElsewhere;

    // What fails before the replica has caught up would also fail at the next start.
    private bool _hasCaughtUp;

    /// <summary>From a failure of the store until the replica runs again.</summary>
    public bool IsReopening { get; private set; }

    /// <summary>Why the process should be restarted; null unless that may mend the replica.</summary>
    public string? RestartReason { get; private set; }

    private NodeCore Node => group.Node;

    private bool IsCurrent => Node.Replicas.Find(group.Id) == group && !Node.IsStopping;

    /// <summary>The replica has stopped, or could not be recovered.</summary>
    /// <returns>False if this only repeats a failure that was logged.</returns>
    public bool OnStopped(Exception? fault)
    {
        bool isNews = !IsReopening;
        _hasCaughtUp |= group.Actor is { HasCaughtUp: true };
        if (fault is null or UnrecoverableReplicaException or JournalFaultException || group.Origin.IsCrashStop || group.RetiredBecause is not null)
        {
            (IsReopening, RestartReason) = (false, null);
            return true;
        }

        if (IsReopening || IsOfStore(fault))
        {
            ReopenLater(fault);
        }
        else if (_hasCaughtUp && IsOfProcess(fault))
        {
            AskForRestart(fault);
        }

        return isNews;
    }

    /// <summary>
    /// Called while an attempt loads the replica and finds no whole checkpoint. A read error that passes looks the same, so the log is kept for as
    /// long as a restart would be put off, and then until the group is seen to work without this replica.
    /// </summary>
    public bool MayDiscardLog()
    {
        _hasFoundDamage |= IsReopening;
        return !IsReopening || _isSoundElsewhere;
    }

    /// <summary>The host repeats an attempt by itself, perhaps much later.</summary>
    public void ForgetEvidence() => _isSoundElsewhere = false;

    public void OnAttached()
    {
        if (IsReopening)
        {
            NodeLog.Reopened(Node.Logger, group.Name);
            _reopenedAt = Node.Loop.Now;
        }

        (IsReopening, RestartReason) = (false, null);
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag)
    {
        if (IsReopening && IsCurrent && _hasFoundDamage && _failuresWithRoom >= FailuresBeforeRestart)
        {
            PeerSurvey.Ask(Node, [.. Node.Directory.Others], group.Id, answers => Attempt(isSoundElsewhere: HasLeaderAmong(answers)));
        }
        else
        {
            Attempt(isSoundElsewhere: false);
        }
    }

    private static bool IsOfStore(Exception fault) =>
        fault is InvariantViolationException { Invariant: StateDatabase.Usable } || (fault is IOException && StoreFiles.IsLackOfRoom(fault.Message));

    /// <summary>A broken invariant is in the data or the code, and so outlasts the process. A full mailbox does not.</summary>
    private static bool IsOfProcess(Exception fault) => fault is not InvariantViolationException { Invariant: not "MailboxBound" };

    /// <summary>A leader that a quorum of other nodes follows has every committed entry, and a state that works.</summary>
    private bool HasLeaderAmong(IReadOnlyList<NodeStatus> others) => GroupView.AllOf(others).Any(view =>
        view.Id == group.Id && view.Leader?.Group.Incarnation == group.Origin.Founding.Incarnation);

    private void Attempt(bool isSoundElsewhere)
    {
        _isWaiting = false;
        if (!IsReopening || !IsCurrent)
        {
            return;
        }

        // Orders for the group wait, so that none deletes the data that is being read.
        if (Node.Replicas.TryReserve(group.Id))
        {
            _isSoundElsewhere = isSoundElsewhere;
            Node.RunBlocking(group.Load, OnLoaded);
        }
        else
        {
            Wait();
        }
    }

    private void ReopenLater(Exception fault)
    {
        if (!IsReopening)
        {
            _hasFoundDamage = false;
            if (_reopenedAt is { } since && Node.Loop.Now.Since(since) >= Probation)
            {
                (_pause, _failuresWithRoom) = (FirstPause, 0);
            }
        }

        IsReopening = true;
        if (StoreFiles.IsLackOfRoom(fault.Message) || Node.Capacity.Reading.DiskShortage is not null)
        {
            // A new process would find the same disk.
            (_failuresWithRoom, RestartReason) = (0, null);
        }
        else if (_hasFoundDamage)
        {
            // A new process would give up the log without asking anybody.
            _failuresWithRoom++;
            RestartReason = null;
        }
        else if (++_failuresWithRoom >= FailuresBeforeRestart && _hasCaughtUp)
        {
            AskForRestart(fault);
        }

        Wait();
    }

    private void Wait()
    {
        if (!_isWaiting)
        {
            _isWaiting = true;
            Node.Loop.SetTimer(Node.Loop.Now + _pause, this, tag: 0);
            _pause = _pause * 2 < LongestPause ? _pause * 2 : LongestPause;
        }
    }

    private void OnLoaded(Exception? fault)
    {
        Node.Replicas.Release(group.Id);
        if (fault is not null)
        {
            group.Fault = fault;
            group.OnStopped($"it could not be recovered: {fault.Message}");
        }
        else if (Node.Replicas.Find(group.Id) == group)
        {
            group.Open();
        }
    }

    private void AskForRestart(Exception fault)
    {
        if (RestartReason is null)
        {
            NodeLog.NeedsRestart(Node.Logger, group.Name, fault.Message);
        }

        RestartReason = $"the replica of group '{group.Name}' needs a restart: {fault.Message}";
    }
}
