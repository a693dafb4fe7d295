using ActorPhysics.Core;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>
/// Decides what follows a replica's failure. One whose store failed, or whose snapshots could not be read, is recovered again as at a start. For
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

    // Why the replica stopped while it ran. Null if it could not be started at all.
    private string? _firstCause;

    // What fails before the replica has caught up would also fail at the next start.
    private bool _hasCaughtUp;

    /// <summary>From a failure of the store until the replica runs again.</summary>
    public bool IsReopening { get; private set; }

    /// <summary>Why the process should be restarted; null unless that may mend the replica.</summary>
    public string? RestartReason { get; private set; }

    /// <summary>
    /// Whether the group was seen to work without this replica just before the present attempt. Only then may a replica without a snapshot give
    /// up its log, because a read error or a missing volume looks like a loss, and can hit all nodes at once.
    /// </summary>
    public bool MayDiscardLog { get; private set; }

    private NodeCore Node => group.Node;

    private bool IsCurrent => Node.Replicas.Find(group.Id) == group && !Node.IsStopping;

    /// <summary>The failure of an attempt must not hide the one that made the attempt necessary.</summary>
    public string WithFirstCause(string reason) =>
        IsReopening && _firstCause is { } cause && cause != reason ? $"{reason} (it had stopped because {cause})" : reason;

    /// <summary>The replica has stopped, or could not be recovered.</summary>
    /// <returns>False if this only repeats a failure that was logged.</returns>
    public bool OnStopped(Exception? fault, string reason)
    {
        bool isNews = !IsReopening;
        if (isNews)
        {
            _firstCause = fault is MissingSnapshotException ? null : reason;
        }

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

    /// <summary>The host repeats an attempt by itself, perhaps much later.</summary>
    public void ForgetEvidence() => MayDiscardLog = false;

    public void OnAttached()
    {
        if (IsReopening)
        {
            NodeLog.Reopened(Node.Logger, group.Name);
            _reopenedAt = Node.Loop.Now;
        }

        (IsReopening, RestartReason, MayDiscardLog) = (false, null, false);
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
        fault is MissingSnapshotException or InvariantViolationException { Invariant: StateDatabase.Usable }
        || (fault is IOException && StoreFiles.IsLackOfRoom(fault.Message));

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
            MayDiscardLog = isSoundElsewhere;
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

            if (fault is MissingSnapshotException)
            {
                // The node is starting, and is unready until this replica runs. So the peers are asked at once.
                _failuresWithRoom = FailuresBeforeRestart;
            }
        }

        IsReopening = true;
        _hasFoundDamage |= fault is MissingSnapshotException;
        if (StoreFiles.IsLackOfRoom(fault.Message) || Node.Capacity.Reading.DiskShortage is not null)
        {
            // A new process would find the same disk.
            (_failuresWithRoom, RestartReason) = (0, null);
        }
        else if (_hasFoundDamage)
        {
            // A new process would find the same files.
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
