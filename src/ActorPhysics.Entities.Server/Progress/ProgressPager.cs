using ActorPhysics.Entities.Progress;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Progress;

/// <summary>Makes one page for one reader: the pieces of its open calls, then the ends in their order, and then new calls.</summary>
/// <param name="calls">By their numbers.</param>
/// <param name="cursor">Is moved along.</param>
/// <param name="overdueThrough">Attempts may still bring the pieces of the calls that have ended after this stamp.</param>
internal sealed class ProgressPager(
    SortedList<ulong, ReportedCall> calls, FollowProgress read, ProgressCursor cursor, CallsView view, ulong overdueThrough)
{
    private const int PageBytes = 128 * 1024;

    private readonly ProgressPage _page = new() { Cursor = cursor };
    private int _bytes;

    private bool IsFull => _bytes >= PageBytes;

    private CallEnds Ends => view.Ends.Value;

    private IEnumerable<CallEnd> EndsAhead => Ends.Rows.SkipWhile(end => end.Stamp <= cursor.EndedThrough);

    public ProgressPage Fill()
    {
        if (cursor.IsNew)
        {
            ChooseStart();
        }

        // New calls wait for the ends, so that calls which follow each other do not overlap.
        ContinueOpenCalls();
        if (PassEnds())
        {
            OpenNewCalls();
        }

        return _page;
    }

    private bool Wants(ReportedCall call) => call.Buffer.End > 0
        && (read.Destination.Length == 0 || read.Destination == call.Source.Destination)
        && (read.Name.Length == 0 || read.Name == call.Source.Name);

    private bool IsPending(ReportedCall call) => call.SettledAt is null && view.EndedAttemptsOf(call.Source) is not null;

    /// <summary>Null unless the leader has the attempt that has ended the call.</summary>
    private ReportedCall? CallOf(CallEnd end) =>
        calls.GetValueOrDefault(end.Number) is { } call && (end.Run == ReportedRuns.Unknown || end.Run == call.Source.Run) ? call : null;

    /// <summary>A new reader gets the running calls, or else the one that has ended last. A new leader may learn of those only later.</summary>
    private void ChooseStart()
    {
        if (calls.Values.Any(call => Wants(call) && IsPending(call)))
        {
            cursor.IsNew = false;
        }
        else if (Ends.Rows.LastOrDefault(end => CallOf(end) is { } call && Wants(call)) is { } latest)
        {
            cursor.EndedThrough = Math.Min(cursor.EndedThrough, latest.Stamp - 1);
            cursor.IsNew = false;
        }
    }

    /// <summary>A call ends here only if its end is not listed, as after an erasure.</summary>
    private void ContinueOpenCalls()
    {
        HashSet<uint> listed = [.. EndsAhead.Select(end => ReportedCall.IdOf(end.Number))];
        foreach (CallPosition position in cursor.Open.ToArray())
        {
            ReportedCall? call = calls.Values.FirstOrDefault(each => each.Id == position.Call);
            bool isOver = call is null ? !view.MayBePending(position.Call) : AddPieces(call) && call is { IsFinal: true, SettledAt: not null };
            if (isOver && !listed.Contains(position.Call))
            {
                AddEnd(position, call?.Source, call is { IsComplete: true }, stamp: 0);
            }
        }
    }

    /// <summary>Returns whether the reader has got all ends.</summary>
    private bool PassEnds()
    {
        if (cursor.EndedThrough < Ends.Forgotten)
        {
            SkipThrough(Ends.Forgotten);
        }

        return EndsAhead.All(end => CallOf(end) is { } call ? PassEnd(call, end.Stamp) : PassMissing(end));
    }

    private bool PassEnd(ReportedCall call, ulong stamp)
    {
        bool isFollowed = PositionOf(call.Id) is not null || Wants(call);
        if ((isFollowed && !AddPieces(call)) || !call.IsFinal)
        {
            return false;
        }

        if (PositionOf(call.Id) is { } position)
        {
            AddEnd(position, call.Source, call.IsComplete, stamp);
        }
        else if (call is { IsComplete: false, Buffer.End: 0 })
        {
            SkipThrough(stamp);
        }

        cursor.EndedThrough = stamp;
        return true;
    }

    /// <summary>Returns false while the call's pieces may still come. Those of a lost attempt are not awaited.</summary>
    private bool PassMissing(CallEnd end)
    {
        if (IsFull || (end.Run != ReportedRuns.Unknown && end.Stamp > overdueThrough))
        {
            return false;
        }

        if (PositionOf(ReportedCall.IdOf(end.Number)) is { } position)
        {
            AddEnd(position, source: null, isComplete: false, end.Stamp);
        }
        else
        {
            SkipThrough(end.Stamp);
        }

        return true;
    }

    /// <summary>One gap stands for all whole calls that are missing in a row.</summary>
    private void SkipThrough(ulong stamp)
    {
        if (_page.Parts is [.., { Kind: (int)ProgressKind.Gap, Call: 0 }])
        {
            _page.Parts.RemoveAt(_page.Parts.Count - 1);
        }

        cursor.EndedThrough = stamp;
        cursor.IsNew = false;
        Add(ProgressKind.Gap, call: 0, source: null);
    }

    private void OpenNewCalls()
    {
        foreach (ReportedCall call in calls.Values)
        {
            if (cursor.Open.Count < ProgressReader.MaxOpenCalls && Wants(call) && PositionOf(call.Id) is null && IsPending(call))
            {
                AddPieces(call);
            }
        }
    }

    /// <summary>Returns whether the reader then has all that the buffer has.</summary>
    private bool AddPieces(ReportedCall call)
    {
        if (IsFull)
        {
            return false;
        }

        CallPosition? position = PositionOf(call.Id);
        if (position?.Run != call.Source.Run)
        {
            position ??= Open(call);
            position.Run = call.Source.Run;
            position.Offset = 0;
            Add(ProgressKind.Reset, call.Id, call.Source);
        }

        PieceSlice slice = call.Buffer.Read(position.Offset, PageBytes / 2 / cursor.Open.Count);
        if (slice.Offset > position.Offset)
        {
            position.Offset = slice.Offset;
            Add(ProgressKind.Gap, call.Id, call.Source);
        }

        if (!slice.Lines.IsEmpty)
        {
            position.Offset = slice.End;
            Add(ProgressKind.Pieces, call.Id, call.Source, slice.Lines);
        }

        return position.Offset >= call.Buffer.End;
    }

    private void AddEnd(CallPosition position, ProgressSource? source, bool isComplete, ulong stamp)
    {
        // The offset keeps a reader that goes on after the gap from being told again.
        if (!isComplete && position.Offset != long.MaxValue)
        {
            position.Offset = long.MaxValue;
            Add(ProgressKind.Gap, position.Call, source);
        }

        cursor.Open.Remove(position);
        cursor.EndedThrough = Math.Max(cursor.EndedThrough, stamp);
        Add(ProgressKind.End, position.Call, source);
    }

    private CallPosition Open(ReportedCall call)
    {
        cursor.Open.Add(new CallPosition { Call = call.Id });
        return cursor.Open[^1];
    }

    private CallPosition? PositionOf(uint call) => cursor.Open.FirstOrDefault(each => each.Call == call);

    private void Add(ProgressKind kind, uint call, ProgressSource? source, ByteString? pieces = null)
    {
        var part = new ProgressPart
        {
            Kind = (int)kind,
            Call = call,
            Destination = source?.Destination ?? "",
            Name = source?.Name ?? "",
            Attempt = source?.Attempt ?? 0,
            Pieces = pieces ?? ByteString.Empty,
            Cursor = cursor.Clone(),
        };
        _page.Parts.Add(part);
        _bytes += part.CalculateSize();
    }
}
