using System.Collections.Immutable;
using System.Numerics;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Captures;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>
/// Takes digests of one replica's state at indexes that its peers choose too, without a message or a log entry: the first entry of each period of log time,
/// and the last entry of an idle group. Used on the loop; the hashing runs off it.
/// </summary>
internal sealed class ReplicaDigests(NodeCore node, ReplicaActor replica, TimeSpan interval)
{
    private const long BytesPerInterval = 16 * 1024 * 1024;
    private const int MaxKept = 4;

    private WeakReference<ReplicatedState>? _digested;
    private long _cost;
    private long _logBytes;
    private bool _isHashing;
    private LogIndex _lastSeen;
    private LogIndex _lastTaken;
    private MonotonicTime _idleSince = node.Loop.Now;
    private MonotonicTime? _takenAt;

    /// <summary>Oldest first.</summary>
    public ImmutableArray<ReplicaDigest> Recent { get; private set; } = [];

    /// <summary>When the digests are next compared with the peers'.</summary>
    public MonotonicTime? CompareAt { get; set; }

    /// <summary>The outcome of the last comparison; null if it found no difference.</summary>
    public StateDifference? Difference { get; set; }

    /// <summary>Whether the newest digest is compared once more if a peer does not have its own yet.</summary>
    public bool MayAskAgain { get; set; }

    /// <summary>False once a capture has shown that equal states may have different digests.</summary>
    public bool IsComparable { get; private set; } = true;

    private ReplicatedState State => replica.Engine.State;

    private TimeSpan Period => PeriodAfter(growthBytes: 0);

    // Under load a state may have grown by as much as the log has. Once it has a snapshot, it hardly doubles before the next.
    private TimeSpan BusyPeriod => PeriodAfter(!IsJson ? 0 : Math.Clamp(replica.Engine.Log.RetainedBytes - _logBytes, 0, replica.Engine.StateBytes is > 0 and var known ? known : long.MaxValue));

    private bool IsJson => State.Definition.Verifier.UsesJson;

    public void OnEntryApplied(LogTime before)
    {
        // The log's old entries pass through many periods during a replay.
        if (BeginsPeriod(before, interval) && BeginsPeriod(before, BusyPeriod)
            && State.Time.UnixMilliseconds + (2 * Period.TotalMilliseconds) > node.Clock.WallTime.UnixMilliseconds)
        {
            Take();
        }
    }

    public void TakeIfIdle(MonotonicTime now)
    {
        if (_digested is not null && !_isHashing && !(_digested.TryGetTarget(out ReplicatedState? digested) && digested == State))
        {
            // The state was replaced, perhaps to mend it.
            (_digested, Recent, _lastTaken) = (null, [], default);
        }

        if (State.Applied.Index != _lastSeen)
        {
            (_lastSeen, _idleSince) = (State.Applied.Index, now);
        }
        else if (_lastSeen != _lastTaken && !replica.IsHalted && now >= _idleSince + (Period / 8) && (_takenAt is not { } last || now >= last + (Period / 2)))
        {
            Take();
        }
    }

    // Powers of two, so that replicas which judge the size differently still share the longer period's entries.
    private TimeSpan PeriodAfter(long growthBytes)
    {
        int weight = IsJson ? StateContent.JsonCostPerByte : 1;
        return interval * BitOperations.RoundUpToPowerOf2((ulong)((Math.Max(_cost, replica.Engine.StateBytes * weight) + (growthBytes * weight)) / BytesPerInterval) + 1);
    }

    private bool BeginsPeriod(LogTime before, TimeSpan period)
    {
        // Each group has its own phase, so that a node does not hash all at once.
        ulong phaseMs = unchecked((uint)(replica.Group.Value * 0x9E37_79B1)), periodMs = (ulong)period.TotalMilliseconds;
        return (before.UnixMilliseconds + phaseMs) / periodMs != (State.Time.UnixMilliseconds + phaseMs) / periodMs;
    }

    private void Take()
    {
        if (_isHashing || !IsComparable || !State.IsComparable || replica.Configurations.Newest.Members.Length == 1)
        {
            return;
        }

        (_lastTaken, _takenAt, _isHashing) = (State.Applied.Index, node.Loop.Now, true);
        (_digested, _logBytes) = (_digested ?? new(State), replica.Engine.Log.RetainedBytes);
        try
        {
            SnapshotVerifier verifier = State.Definition.Verifier;
            var content = StateContent.Of(State.Machine);
            IStateCapture capture = verifier.Capture(State.Machine);
            ContentDigest? result = null;
            if (!node.Audit.TryRunAside(cancellation => result = Hash(verifier, content, capture, cancellation), fault => OnHashed(result, fault)))
            {
                capture.Dispose();
            }
        }
        catch (Exception fault)
        {
            OnHashed(default, fault);
        }
    }

    private ContentDigest? Hash(SnapshotVerifier verifier, StateContent content, IStateCapture capture, CancellationToken cancellation)
    {
        using (capture)
        {
            using CaptureScope scope = verifier.Enter();
            return content.DigestOf(capture, cancellation, node.Audit.Rest);
        }
    }

    private void OnHashed(ContentDigest? result, Exception? fault)
    {
        _isHashing = false;
        if (result is { } digest)
        {
            Recent = [.. Recent.TakeLast(MaxKept - 1), new ReplicaDigest(digest.Value, _lastTaken, digest.Basis)];
            (_cost, CompareAt, MayAskAgain) = (digest.Cost, node.Loop.Now, true);
        }
        else if (fault is null)
        {
            IsComparable = false;
        }
        else if (fault is InvariantViolationException damage)
        {
            replica.Break(damage);
        }
        else if (fault is not (OperationCanceledException or ObjectDisposedException) && !replica.IsStopped)
        {
            StateAudit.LogNoDigest(node.Logger, fault, replica.Name.Value);
        }
    }
}
