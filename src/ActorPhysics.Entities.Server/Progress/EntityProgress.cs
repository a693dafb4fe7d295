using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Server.Machine.Progress;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Progress;

/// <summary>What a leader has of the progress of one entity's calls. It is pure. See docs/design/progress.md.</summary>
internal sealed class EntityProgress(PieceBuffers buffers, CallsView start)
{
    private static readonly ulong RetentionMs = (ulong)ProgressTimes.Retention.TotalMilliseconds;

    private readonly SortedList<ulong, ReportedCall> _byNumber = [];

    // When this leader first saw the ends up to a stamp, oldest first.
    private readonly List<(ulong Stamp, MonotonicTime SeenAt)> _sightings = [];
    private MonotonicTime _usedAt = start.Now;
    private ulong _erasedAt = start.ErasedAt;

    // No pieces are awaited for the ends up to this stamp.
    private ulong _overdueThrough = CallEndsFeature.StampBefore(start.TimeMs, 2 * RetentionMs);

    private IList<ReportedCall> Calls => _byNumber.Values;

    public ProgressAck Take(ReportProgress report, CallsView view)
    {
        Use(view);
        if (Admit(report, view) is not { IsDismissed: false } call)
        {
            return new ProgressAck { IsDismissed = true };
        }

        call.Append(report);
        if (call.IsComplete)
        {
            Check(call, view);
        }

        return new ProgressAck { Offset = call.Buffer.End, IsSettled = call.SettledAt is not null, IsDismissed = call.IsDismissed };
    }

    public ProgressPage Read(FollowProgress read, CallsView view)
    {
        Use(view);
        ProgressCursor cursor = read.Cursor?.Clone() ?? new ProgressCursor { EndedThrough = view.LastEnd, IsNew = true };
        return new ProgressPager(_byNumber, read, cursor, view, _overdueThrough).Fill();
    }

    /// <summary>Ends and forgets calls. Returns whether anything is left to remember.</summary>
    public bool Sweep(CallsView view)
    {
        if (Calls.Count > 0)
        {
            Use(view);
        }

        TimeSpan retention = buffers.IsCrowded ? ProgressTimes.Heartbeat : ProgressTimes.Retention;
        foreach (ReportedCall call in Calls.ToArray())
        {
            Check(call, view);
            TimeSpan settledFor = view.Now.Since(call.SettledAt ?? view.Now);
            bool awaitsRetry = call is { IsDismissed: true, SettledAt: null };
            if ((call.IsFinal && settledFor >= retention) || (awaitsRetry && buffers.IsCrowded))
            {
                call.Buffer.Release();
                _byNumber.Remove(call.Source.Number);
            }

            call.IsDismissed |= !call.IsComplete && settledFor >= ProgressTimes.Patience;
        }

        NoteEnds(view);
        return view.Now.Since(_usedAt) < 2 * ProgressTimes.Retention;
    }

    public bool Knows(ProgressSource call) => _byNumber.ContainsKey(call.Number);

    public void Release()
    {
        foreach (ReportedCall call in Calls)
        {
            call.Buffer.Release();
        }
    }

    private static void Check(ReportedCall call, CallsView view)
    {
        if (call.SettledAt is null)
        {
            uint? ended = view.EndedAttemptsOf(call.Source);
            call.SettledAt = ended is null ? view.Now : null;

            // An attempt that has failed must not refill a later leader.
            call.IsDismissed |= call.IsComplete && ended >= call.Source.Attempt;
        }
    }

    /// <summary>After an erasure, an empty attempt takes the place of each earlier one. So its readers discard what they have.</summary>
    private void Use(CallsView view)
    {
        _usedAt = view.Now;
        if (view.ErasedAt == _erasedAt)
        {
            return;
        }

        _erasedAt = view.ErasedAt;
        foreach (ReportedCall erased in Calls.Where(call => call.Source.Number < _erasedAt).ToArray())
        {
            ReportedCall empty = Replace(new ProgressSource { Number = erased.Source.Number });
            empty.IsComplete = true;
            empty.IsDismissed = true;
            empty.SettledAt = view.Now;
        }
    }

    /// <summary>Null if the run's pieces must not be shown.</summary>
    private ReportedCall? Admit(ReportProgress report, CallsView view)
    {
        ProgressSource source = report.Source;
        if (source.Number < view.ErasedAt)
        {
            return null;
        }

        if (_byNumber.TryGetValue(source.Number, out ReportedCall? known))
        {
            if (known.Source.Run == source.Run)
            {
                return known;
            }

            return known.IsOlderThan(source) ? Replace(source) : null;
        }

        // Of a late report, it is no longer known whether another attempt has superseded it.
        return report.IsLate && view.EndedAttemptsOf(source) is null ? null : Replace(source);
    }

    private ReportedCall Replace(ProgressSource source)
    {
        _byNumber.GetValueOrDefault(source.Number)?.Buffer.Release();
        return _byNumber[source.Number] = new ReportedCall(source, buffers.Open());
    }

    private void NoteEnds(CallsView view)
    {
        if (view.LastEnd > (_sightings is [.., var last] ? last.Stamp : _overdueThrough))
        {
            _sightings.Add((view.LastEnd, view.Now));
        }

        while (_sightings is [var first, ..] && view.Now.Since(first.SeenAt) >= ProgressTimes.Patience)
        {
            _overdueThrough = first.Stamp;
            _sightings.RemoveAt(0);
        }
    }
}
