using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Runtime;

/// <summary>What a leader has of the progress of one entity's calls. It is pure. See docs/design/progress.md.</summary>
internal sealed class EntityProgress(PieceBuffers buffers, CallsView start)
{
    // A call that begins has the store asked about this many before it, so that their ends reach readers first.
    private const int CheckedPredecessors = 8;

    private static readonly ulong RetentionMs = (ulong)ProgressTimes.Retention.TotalMilliseconds;

    private readonly SortedList<ulong, ReportedCall> _byNumber = [];
    private readonly MonotonicTime _createdAt = start.Now;
    private MonotonicTime _usedAt = start.Now;
    private ulong _erasedAt = start.ErasedAt;

    // At first it stands for the ends that nobody remembers, so that a reader with an old token is told of a gap.
    private ulong _lastEnd = Before(start.TimeMs, 2 * RetentionMs);

    // No cursor that was made here is past this stamp.
    private ulong _passed;

    private IList<ReportedCall> Calls => _byNumber.Values;

    public ProgressAck Take(ReportProgress report, CallsView view)
    {
        Use(view);
        if (Admit(report, view) is not { IsDismissed: false } call)
        {
            return new ProgressAck { IsDismissed = true };
        }

        call.Append(report);
        call.End ??= report.End;
        _lastEnd = Math.Max(_lastEnd, call.End?.Own ?? 0);
        if (call.IsComplete || call.End is not null)
        {
            Check(call, view);
        }

        StampEnds(view);
        call.KnowsEnd = call.End is not null;
        call.IsDismissed |= call is { HasEnded: true, Buffer.End: 0 };
        return new ProgressAck { Offset = call.Buffer.End, End = call.End, IsDismissed = call.IsDismissed };
    }

    public ProgressPage Read(FollowProgress read, CallsView view)
    {
        Use(view);
        ProgressCursor cursor = read.Cursor?.Clone() ?? new ProgressCursor { CameAt = Pass(NextStamp(view) - 1) };
        if (cursor.CameAt != 0)
        {
            ChooseStart(read, cursor);
        }

        bool mayBeRefilled = view.Now.Since(_createdAt) < ProgressTimes.Patience && cursor.EndedThrough >= Before(view.TimeMs, 3 * RetentionMs);
        if (cursor.EndedThrough >= _lastEnd)
        {
            cursor.EndedThrough = Math.Max(cursor.EndedThrough, Pass(Before(view.TimeMs, RetentionMs)));
        }

        return new ProgressPager(Calls, read, cursor, mayBeRefilled).Fill(_lastEnd, view);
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
            if ((call.HasEnded && settledFor >= retention) || (awaitsRetry && buffers.IsCrowded))
            {
                call.Buffer.Release();
                _byNumber.Remove(call.Source.Number);
            }

            call.IsDismissed |= !call.HasEnded && settledFor >= (call.IsComplete ? ProgressTimes.Heartbeat : ProgressTimes.Patience);
        }

        StampEnds(view);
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

    private static ulong Before(ulong timeMs, ulong spanMs) => timeMs - Math.Min(timeMs, spanMs);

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
            empty.End = erased.End;
        }

        StampEnds(view);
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

        if (report.IsLate && view.EndedAttemptsOf(source) is null)
        {
            // Whether a later attempt has superseded it is no longer known.
            _lastEnd = Math.Max(_lastEnd, report.End?.Own ?? NextStamp(view));
            return null;
        }

        foreach (ReportedCall earlier in Calls.TakeLast(CheckedPredecessors))
        {
            Check(earlier, view);
        }

        return Replace(source);
    }

    private ReportedCall Replace(ProgressSource source)
    {
        _byNumber.GetValueOrDefault(source.Number)?.Buffer.Release();
        return _byNumber[source.Number] = new ReportedCall(source, buffers.Open());
    }

    private void StampEnds(CallsView view)
    {
        foreach (ReportedCall call in Calls.Where(each => each is { SettledAt: not null, End: null }).TakeWhile(each => !each.IsTrailing))
        {
            call.End = new EndStamp { Own = NextStamp(view), Previous = _lastEnd };
            _lastEnd = call.End.Own;
        }
    }

    private ulong NextStamp(CallsView view) => Math.Max(view.TimeMs, Math.Max(_lastEnd, _passed) + 1);

    /// <summary>A new reader gets the running calls, or else the one that has ended last. A new leader may learn of those only later.</summary>
    private void ChooseStart(FollowProgress read, ProgressCursor cursor)
    {
        if (Calls.Where(call => ProgressPager.Wants(read, call)).Max(call => (ulong?)(call.End?.Own ?? ulong.MaxValue)) is { } latest)
        {
            cursor.EndedThrough = Math.Max(cursor.EndedThrough, Math.Min(cursor.CameAt, latest - 1));
            cursor.CameAt = 0;
        }
        else
        {
            cursor.EndedThrough = Math.Max(cursor.EndedThrough, Math.Min(cursor.CameAt, _lastEnd));
        }
    }

    private ulong Pass(ulong stamp)
    {
        _passed = Math.Max(_passed, stamp);
        return stamp;
    }
}
