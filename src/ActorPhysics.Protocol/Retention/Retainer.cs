using System.Collections.Immutable;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Retention;

/// <summary>
/// Decides when the applied state is captured and how far the log is trimmed (seed §4.4). T follows one snapshot behind the newest: members
/// that are slower than that are reseeded, and never overtaken while they are (Pitfall 22).
/// </summary>
internal sealed class Retainer(ReplicaState state, Applier applier)
{
    // A state that is much larger than the log between two snapshots would be written all the time: so many parts of its size have to be applied first.
    private const int PartsOfState = 4;

    private long _appliedBytes;
    private long _appliedEntries;
    private bool _capturing;
    private bool _hastened;
    private bool _unreadable;
    private bool _requested;
    private bool _urgent;
    private LogPosition _previousSnapshot = state.Snapshot?.Position ?? default;

    // The checkpoint of the last trim: once it is durable, older records may go.
    private (RecordNumber Record, LogPosition Trimmed)? _checkpoint;

    public void OnApplied(LogIndex from, LogIndex through)
    {
        for (LogIndex index = from.Next; index <= through; index = index.Next)
        {
            _appliedBytes += state.Log.SizeAt(index);
            _appliedEntries++;
        }

        CaptureIfDue();
        if (_capturing && IsDue(times: 2))
        {
            Hasten();
        }
    }

    public bool IsCapturing => _capturing || _requested;

    public void Request(bool isUrgent)
    {
        (_requested, _urgent) = (true, isUrgent);
        Capture();
    }

    private void CaptureIfDue()
    {
        if (_unreadable || _requested || IsDue(times: 1))
        {
            Capture();
        }
    }

    /// <summary>Whether enough was applied since the last capture for so many.</summary>
    private bool IsDue(int times)
    {
        long enoughBytes = Math.Max(state.Options.SnapshotEveryBytes, (long)(state.Snapshot?.Header.LengthBytes ?? 0) / PartsOfState);
        return _appliedBytes / times >= enoughBytes || _appliedEntries / times >= state.Options.SnapshotEveryEntries;
    }

    /// <summary>The newest snapshot turned out to be damaged or gone: another is made as soon as may be, of the same position if need be.</summary>
    public void Recapture()
    {
        _unreadable = true;
        if (_capturing)
        {
            Hasten();
        }
        else
        {
            Capture();
        }
    }

    private void Capture()
    {
        if (_capturing || applier.IsBusy || applier.IsHalted)
        {
            return;
        }

        bool isAwaited = _unreadable || _urgent;
        (_requested, _urgent) = (false, false);
        (_capturing, _unreadable) = (true, false);
        _appliedBytes = 0;
        _appliedEntries = 0;
        LogIndex applied = state.Boundaries.Applied;
        state.Emit(new CaptureSnapshot(state.Log.PositionAt(applied), state.Configurations.InForceAt(applied)));
        if (isAwaited)
        {
            Hasten();
        }
    }

    private void Hasten()
    {
        if (!_hastened)
        {
            _hastened = true;
            state.Emit(new HastenCapture());
        }
    }

    /// <param name="heldBack">The lowest position that a snapshot transfer under way still needs to go on from.</param>
    public void OnCaptured(SnapshotCaptured captured, LogIndex? heldBack)
    {
        (_capturing, _hastened) = (false, false);
        LogIndex newest = state.Snapshot?.Position.Index ?? LogIndex.Zero;
        if (captured.Snapshot.Position.Index >= newest)
        {
            Take(captured, newest, heldBack);
        }

        // Perhaps nobody writes any more, and the next start would have all this to apply.
        CaptureIfDue();
    }

    private void Take(SnapshotCaptured captured, LogIndex newest, LogIndex? heldBack)
    {
        _unreadable = false;
        if (!captured.Snapshot.IsSameAs(state.Snapshot))
        {
            // Also in the place of a damaged one of the same position: a later version of the program may have written it in other bytes.
            state.SaveSnapshot(captured.Proof, captured.Snapshot);
        }

        if (captured.Snapshot.Position.Index > newest)
        {
            Trim(captured, heldBack);
            _previousSnapshot = captured.Snapshot.Position;
        }
    }

    public void OnCaptureFailed() => (_capturing, _hastened) = (false, false);

    /// <param name="wasWanted">A replica that takes state after state makes no snapshot of its own, so the install must free what it replaces.</param>
    public void OnInstalled(SnapshotPrepared installed, bool wasWanted)
    {
        _appliedBytes = 0;
        _appliedEntries = 0;
        _previousSnapshot = installed.Snapshot.Position;
        if (wasWanted && state.Damage is null)
        {
            TrimThrough(_previousSnapshot, installed.Proof);
        }
    }

    public void OnDurable()
    {
        if (_checkpoint is { } checkpoint && state.Journal.Durable >= checkpoint.Record)
        {
            // T may have moved on by an install whose record is not durable yet: only what this very checkpoint covers may go.
            _checkpoint = null;
            RecordNumber deletable = state.Journal.DeletableThrough(checkpoint.Trimmed.Index, checkpoint.Record);
            if (deletable > default(RecordNumber))
            {
                state.Emit(new DiscardRecords(deletable));
            }

            state.Emit(new DiscardSnapshots(checkpoint.Trimmed));
        }
    }

    private void Trim(SnapshotCaptured captured, LogIndex? heldBack)
    {
        LogIndex target = _previousSnapshot.Index;
        target = heldBack is { } needed ? LogIndex.Min(target, needed) : target;
        target = captured.KeepsLogAfter is { } archived ? LogIndex.Min(target, archived) : target;
        if (target <= state.Boundaries.TrimmedThrough.Index || state.Damage is not null)
        {
            // A damaged replica deletes nothing: the record that keeps it from voting must outlive its repair.
            return;
        }

        TrimThrough(state.Log.PositionAt(target), captured.Proof);
    }

    private void TrimThrough(LogPosition through, VerifiedStateSnapshot snapshot)
    {
        var evidence = new TrimEvidence(
            state.Configuration.Group, state.Configuration.Incarnation, state.Configuration.Epoch, through, snapshot, Reaches(through));
        if (TrimCertificate.TryProve(evidence, state.Configuration) is { } certificate)
        {
            _checkpoint = (state.Trim(certificate, through), through);
        }
    }

    /// <summary>This replica holds the log; every other member can be brought up by the very snapshot of the evidence.</summary>
    private ImmutableArray<MemberReach> Reaches(LogPosition through)
    {
        ImmutableArray<MemberReach>.Builder reaches = ImmutableArray.CreateBuilder<MemberReach>(state.Configuration.Members.Length);
        foreach (Member member in state.Configuration.Members)
        {
            reaches.Add(member.Replica == state.Self
                ? new MemberReach(member.Replica, LogIndex.Max(state.Log.End, through.Index), CatchUpRoute.Replay)
                : new MemberReach(member.Replica, LogIndex.Zero, CatchUpRoute.Reseed));
        }

        return reaches.MoveToImmutable();
    }

    public Retainer Fork(ReplicaState forked, Applier forkedApplier) => new(forked, forkedApplier)
    {
        _appliedBytes = _appliedBytes,
        _appliedEntries = _appliedEntries,
        _capturing = _capturing,
        _hastened = _hastened,
        _unreadable = _unreadable,
        _requested = _requested,
        _urgent = _urgent,
        _previousSnapshot = _previousSnapshot,
        _checkpoint = _checkpoint,
    };

    public void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(_appliedBytes);
        digest.Add(_appliedEntries);
        digest.Add(_capturing);
        digest.Add(_hastened);
        digest.Add(_unreadable);
        digest.Add(_requested);
        digest.Add(_urgent);
        digest.Add(_previousSnapshot);
        digest.Add(_checkpoint?.Trimmed);
        digest.Add(state.Journal.Awaited(_checkpoint?.Record ?? default));
    }
}
