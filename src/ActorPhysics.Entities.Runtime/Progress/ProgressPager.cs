using ActorPhysics.Entities.Progress;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Makes one page for one reader: the pieces of its open calls, then the ends in their order, and then new calls.</summary>
/// <param name="calls">In the order in which the entity has made them.</param>
/// <param name="cursor">Is moved along.</param>
/// <param name="mayBeRefilled">Whether attempts may still bring what a former leader had.</param>
internal sealed class ProgressPager(IList<ReportedCall> calls, FollowProgress read, ProgressCursor cursor, bool mayBeRefilled)
{
    private const int PageBytes = 128 * 1024;

    private readonly ProgressPage _page = new() { Cursor = cursor };
    private int _bytes;

    private bool IsFull => _bytes >= PageBytes;

    public static bool Wants(FollowProgress read, ReportedCall call) => call.Buffer.End > 0
        && (read.Destination.Length == 0 || read.Destination == call.Source.Destination)
        && (read.Name.Length == 0 || read.Name == call.Source.Name);

    public ProgressPage Fill(ulong lastEnd, CallsView view)
    {
        // Each stage waits for the one before it, so that calls which follow each other do not overlap.
        if (ContinueOpenCalls(view) && PassEnds(lastEnd))
        {
            OpenNewCalls();
        }

        return _page;
    }

    /// <summary>Returns false while a refill is awaited.</summary>
    private bool ContinueOpenCalls(CallsView view)
    {
        bool awaitsRefill = false;
        foreach (CallPosition position in cursor.Open.ToArray())
        {
            if (calls.FirstOrDefault(each => each.Id == position.Call) is { } call)
            {
                AddPieces(call);
            }
            else if (mayBeRefilled)
            {
                awaitsRefill = true;
            }
            else if (!view.MayBePending(position.Call))
            {
                AddEnd(position, source: null, isComplete: false, stamp: 0);
            }
        }

        return !awaitsRefill;
    }

    /// <summary>Returns whether the reader has got all ends.</summary>
    private bool PassEnds(ulong lastEnd)
    {
        foreach (ReportedCall call in calls.Where(IsEndAhead).OrderBy(each => each.End!.Own))
        {
            if (!SkipForgotten(call.End!.Previous) || !PassEnd(call, call.End.Own))
            {
                return false;
            }
        }

        return SkipForgotten(lastEnd);
    }

    private bool IsEndAhead(ReportedCall call) => call.End is { } end && (end.Own > cursor.EndedThrough || PositionOf(call) is not null);

    private bool PassEnd(ReportedCall call, ulong stamp)
    {
        bool isFollowed = PositionOf(call) is not null || Wants(read, call);
        if ((isFollowed && !AddPieces(call)) || !call.HasEnded)
        {
            return false;
        }

        if (PositionOf(call) is { } position)
        {
            AddEnd(position, call.Source, call.IsComplete, stamp);
        }

        cursor.EndedThrough = Math.Max(cursor.EndedThrough, stamp);
        return true;
    }

    /// <summary>Tells of a gap if the reader lacks an end up to this stamp. Returns false while a refill may still bring that.</summary>
    private bool SkipForgotten(ulong stamp)
    {
        if (cursor.EndedThrough < stamp && !mayBeRefilled)
        {
            cursor.EndedThrough = stamp;
            Add(ProgressKind.Gap, call: 0, source: null);
        }

        return cursor.EndedThrough >= stamp;
    }

    private void OpenNewCalls()
    {
        foreach (ReportedCall call in calls.Where(each => each.End is null && Wants(read, each)))
        {
            if (cursor.Open.Count < ProgressReader.MaxOpenCalls && PositionOf(call) is null)
            {
                AddPieces(call);
            }

            if (call.IsTrailing)
            {
                return;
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

        CallPosition? position = PositionOf(call);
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

    private CallPosition? PositionOf(ReportedCall call) => cursor.Open.FirstOrDefault(each => each.Call == call.Id);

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
