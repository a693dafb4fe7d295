using System.Collections.Immutable;
using System.Numerics;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Actors.StateMachines.Captures;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Diagnostics;

/// <summary>
/// Takes digests of one replica's state at indexes that its peers choose too, without a message or a log entry: the first entry of each period of log time,
/// and the last entry of an idle group. Used on the loop; the hashing runs off it.
/// </summary>
internal sealed class ReplicaDigests(NodeCore node, ReplicaActor replica, TimeSpan interval)
{
    private const long BytesPerInterval = 16 * 1024 * 1024;
    private const int MaxKept = 4;

    private long _hashedBytes;
    private bool _isHashing;
    private LogIndex _lastSeen;
    private LogIndex _lastTaken;
    private MonotonicTime _idleSince = node.Loop.Now;
    private MonotonicTime? _takenAt;

    /// <summary>Oldest first.</summary>
    public ImmutableArray<AppliedStateHash> Recent { get; private set; } = [];

    /// <summary>When the digests are next compared with the peers'.</summary>
    public MonotonicTime? CompareAt { get; set; }

    /// <summary>The outcome of the last comparison; null if it found no difference.</summary>
    public string? Divergence { get; set; }

    private ReplicatedState State => replica.Engine.State;

    // Powers of two, so that replicas which judge the size differently still share the longer period's entries.
    private TimeSpan Period => interval * BitOperations.RoundUpToPowerOf2((ulong)(Math.Max(_hashedBytes, replica.Engine.StateBytes) / BytesPerInterval) + 1);

    public void OnEntryApplied(LogTime before)
    {
        // The log's old entries pass through many periods during a replay.
        if (BeginsPeriod(before, interval) && BeginsPeriod(before, Period)
            && State.Time.UnixMilliseconds + (2 * Period.TotalMilliseconds) > node.Clock.WallTime.UnixMilliseconds)
        {
            Take();
        }
    }

    public void TakeIfIdle(MonotonicTime now)
    {
        if (State.Applied.Index != _lastSeen)
        {
            (_lastSeen, _idleSince) = (State.Applied.Index, now);
        }
        else if (_lastSeen != _lastTaken && !replica.IsHalted && now >= _idleSince + (Period / 8) && (_takenAt is not { } last || now >= last + (Period / 2)))
        {
            Take();
        }
    }

    private bool BeginsPeriod(LogTime before, TimeSpan period)
    {
        // Each group has its own phase, so that a node does not hash all at once.
        ulong phaseMs = unchecked((uint)(replica.Group.Value * 0x9E37_79B1)), periodMs = (ulong)period.TotalMilliseconds;
        return (before.UnixMilliseconds + phaseMs) / periodMs != (State.Time.UnixMilliseconds + phaseMs) / periodMs;
    }

    private void Take()
    {
        if (_isHashing || !State.IsCanonical || replica.Configurations.Newest.Members.Length == 1)
        {
            return;
        }

        (_lastTaken, _takenAt, _isHashing) = (State.Applied.Index, node.Loop.Now, true);
        try
        {
            SnapshotVerifier verifier = State.Definition.Verifier;
            IStateCapture capture = verifier.Capture(State.Machine);
            (ulong Digest, long Bytes) result = default;
            if (!node.Audit.TryRunAside(cancellation => result = Hash(verifier, capture, cancellation), fault => OnHashed(result, fault)))
            {
                capture.Dispose();
            }
        }
        catch (Exception fault)
        {
            OnHashed(default, fault);
        }
    }

    private static (ulong Digest, long Bytes) Hash(SnapshotVerifier verifier, IStateCapture capture, CancellationToken cancellation)
    {
        using (capture)
        {
            using CaptureScope scope = verifier.Enter();
            using var output = new DigestStream(cancellation);
            capture.WriteTo(output);
            return (output.Digest, output.Length);
        }
    }

    private void OnHashed((ulong Digest, long Bytes) result, Exception? fault)
    {
        _isHashing = false;
        if (fault is null)
        {
            Recent = [.. Recent.TakeLast(MaxKept - 1), new AppliedStateHash(result.Digest, _lastTaken)];
            (_hashedBytes, CompareAt) = (result.Bytes, node.Loop.Now);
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
