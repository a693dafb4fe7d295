using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>Enforces retention by the log's time, in bounded steps. An index lists the streams by when they have work due.</summary>
internal sealed class StreamTrimmer(StreamTables tables)
{
    // Due times are rounded up, so that a steady stream costs a few log entries a second and not one for each event.
    private const ulong GrainMs = 250;
    private const ulong AtOnceMs = 1;

    // Invariant: no entry of the index is earlier. Scans start here, past what a store on disk still holds of deleted keys.
    private ulong _earliestMs;
    private bool _isEarliestExact;

    public LogTime NextDue
    {
        get
        {
            if (!tables.Rewind.ReviewFrom.IsEmpty)
            {
                return new LogTime(AtOnceMs);
            }

            if (!_isEarliestExact)
            {
                FindEarliest();
            }

            return new LogTime(_earliestMs);
        }
    }

    public void RunDue(LogTime now)
    {
        if (!tables.Rewind.ReviewFrom.IsEmpty)
        {
            Review(now);
            return;
        }

        for (int budget = StreamTables.StepBudget; budget > 0 && NextDue <= now && FindEarliest() is { } stream; budget--)
        {
            StreamHead head = tables.HeadOf(stream);
            budget = Enforce(stream, head, now, budget);
            tables.Save(stream, head);
        }
    }

    /// <summary>Trims what the budget allows, schedules the rest, and returns what is left of the budget. The caller saves the head.</summary>
    public int Enforce(ReadOnlySpan<byte> stream, StreamHead head, LogTime now, int budget)
    {
        ulong dueMs = 0;
        while (head.Retention is { } policy && (policy.MaxAgeMs > 0 || IsTooLarge(head)) && tables.OldestOf(stream, head) is { } oldest)
        {
            ulong expiresMs = IsTooLarge(head) ? 0 : tables.Rewind.BirthOf(oldest, now) + (ulong)policy.MaxAgeMs;
            if (expiresMs > now.UnixMilliseconds || budget <= 0)
            {
                dueMs = expiresMs > now.UnixMilliseconds ? (expiresMs + GrainMs - 1) / GrainMs * GrainMs : AtOnceMs;
                break;
            }

            tables.Trim(stream, head, oldest);
            budget -= StreamTables.CostOf(oldest.Data.Length, oldest.Tags.Count);
        }

        Schedule(stream, head, dueMs);
        return budget;
    }

    private static bool IsTooLarge(StreamHead head) => head.Events > 1
        && ((head.Retention.MaxBytes > 0 && head.Bytes > head.Retention.MaxBytes) || (head.Retention.MaxEvents > 0 && head.Events > head.Retention.MaxEvents));

    /// <summary>Schedules a page of streams anew, because a wrong clock may have put their due times far ahead.</summary>
    private void Review(LogTime now)
    {
        List<byte[]> heads = [];
        StoreCursor cursor = tables.Store.Scan(tables.Rewind.ReviewFrom.Span, StreamKeys.After(StreamKeys.Heads));
        while (heads.Count < StreamTables.StepBudget && cursor.MoveNext())
        {
            heads.Add(cursor.Key.ToArray());
        }

        tables.Rewind.ContinueReviewAt(heads.Count == StreamTables.StepBudget ? [.. heads[^1], 0] : []);
        foreach (byte[] key in heads)
        {
            ReadOnlySpan<byte> stream = StreamKeys.StreamOf(key);
            if (tables.HeadOf(stream) is { DueMs: not 0 } head)
            {
                Enforce(stream, head, now, budget: 0);
                tables.Save(stream, head);
            }
        }
    }

    private void Schedule(ReadOnlySpan<byte> stream, StreamHead head, ulong dueMs)
    {
        if (dueMs == head.DueMs)
        {
            return;
        }

        tables.Store.Delete(StreamKeys.Due(head.DueMs, stream));
        _isEarliestExact &= head.DueMs != _earliestMs;
        head.DueMs = dueMs;
        if (dueMs != 0)
        {
            tables.Store.Put(StreamKeys.Due(dueMs, stream), []);
            _earliestMs = Math.Min(_earliestMs, dueMs);
        }
    }

    /// <summary>Returns the stream that is due first, or null.</summary>
    private byte[]? FindEarliest()
    {
        StoreCursor cursor = tables.Store.Scan(StreamKeys.Due(_earliestMs, []), StreamKeys.Due(ulong.MaxValue, []));
        bool isFound = cursor.MoveNext();
        (_earliestMs, _isEarliestExact) = (isFound ? StreamKeys.TimeOf(cursor.Key) : ulong.MaxValue, true);
        return isFound ? StreamKeys.StreamOf(cursor.Key).ToArray() : null;
    }
}
