using System.IO.Hashing;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Wire.Protos;
using Google.Protobuf;
using Stage = ActorPhysics.Wire.Protos.Transit.Types.Stage;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Copying;

/// <summary>
/// Reads one page of a copy from a replica of the giver: first the rows that have changed, and then the next of the walk through all rows. Each
/// has its present value. It changes no state.
/// </summary>
internal sealed class PageBuilder(RowTransit transit, int pageBytes)
{
    public const int MaxPageBytes = 4 * 1024 * 1024;

    // What a row takes in a page besides its key and value, at most.
    private const int RowOverheadBytes = 16;

    // Notes are short and lie side by side, so a page can look at more of them than of rows.
    private const int NotesPerRow = 4;

    // The rows that a page adds for a copy that is behind, in steps. Only one page travels at a time, while the giver's commits overlap.
    private const int MaxStepsToCatchUp = 12;

    private readonly RowPage _page = new();
    private int _bytes;

    // A large page is there to catch up, so it may also look at more rows.
    private int _rowsLeft = transit.State.StepRows * (pageBytes < MaxPageBytes / 2 ? 2 : 4);

    public static bool IsGiver(RowTransit transit, ReadParcelOperation read) =>
        transit.Is(Stage.Offered, read.Handoff.Value) || transit.Is(Stage.Departed, read.Handoff.Value);

    /// <summary>The whole page as one piece. Null if this replica is no giver, or is behind the one that gave the position.</summary>
    public static PagePiece? Read(RowTransit transit, ReadParcelOperation read) => read.Page is { From: { } from } && IsGiver(transit, read)
        ? new PageBuilder(transit, Math.Clamp(read.Page.PageBytes, 1, MaxPageBytes)).Read(from)
        : null;

    private PagePiece? Read(CopyPosition from)
    {
        Transit state = transit.State;
        bool beginsCopy = from.Copy != state.Position.Copy || from.Changes < Departure.FirstKeptChange(state);
        if (!beginsCopy && from.Changes > state.Position.Changes)
        {
            return null;
        }

        if (pageBytes == MaxPageBytes)
        {
            _rowsLeft += (int)Math.Clamp(state.Position.Changes - from.Changes, 0, MaxStepsToCatchUp * state.StepRows);
        }

        CopyPosition to = beginsCopy ? new(state.Position) { WalkFrom = ByteString.CopyFrom(transit.Layout.FirstMovingTable) } : from.Clone();
        if (!beginsCopy && AddChanges(to) && !to.WalkFrom.IsEmpty)
        {
            to.WalkFrom = Walk(to.WalkFrom.Span);
        }

        ByteString data = _page.ToByteString();
        return new PagePiece
        {
            From = from,
            To = to,
            Seal = new ParcelSeal { LengthBytes = (ulong)data.Length, Checksum = XxHash3.HashToUInt64(data.Span) },
            Data = data,
            StepRows = state.StepRows,
            ChangesLeft = state.Position.Changes - to.Changes,
            IsFrozen = state.Stage == Stage.Departed,
            BeginsCopy = beginsCopy,
        };
    }

    /// <summary>Returns whether all of them fit. A row that has changed again is left to its later change, even on another page.</summary>
    private bool AddChanges(CopyPosition position)
    {
        List<ByteString> keys = [];
        Dictionary<ByteString, long> lastChanges = [];
        for (StoreCursor note = transit.NotesFrom(position.Changes); keys.Count < NotesPerRow * _rowsLeft && note.MoveNext();)
        {
            ByteString key = ByteString.CopyFrom(note.Value);
            lastChanges[key] = position.Changes + keys.Count;
            keys.Add(key);
        }

        foreach (ByteString key in keys)
        {
            bool isWalked = position.WalkFrom.IsEmpty || key.Span.SequenceCompareTo(position.WalkFrom.Span) < 0;
            bool isDue = isWalked && lastChanges[key] == position.Changes;
            if (isDue && (_rowsLeft-- == 0 || !TryAdd(key, transit.Store.FindAny(key.Span))))
            {
                return false;
            }

            position.Changes++;
        }

        return position.Changes == transit.State.Position.Changes;
    }

    /// <summary>Returns where to go on; empty at the end.</summary>
    private ByteString Walk(ReadOnlySpan<byte> from)
    {
        int passedBytes = 0;
        for (StoreCursor row = transit.Store.ScanAll(from); row.MoveNext(); passedBytes += row.Value.Length)
        {
            if (_rowsLeft-- == 0 || passedBytes >= RowTransit.StepBytes
                || (transit.Moving!.Contains(row.Key) && !TryAdd(ByteString.CopyFrom(row.Key), row.Value.ToArray())))
            {
                return ByteString.CopyFrom(row.Key);
            }
        }

        return ByteString.Empty;
    }

    /// <summary>Changes may leave too little room for a large row every time, so such a row exceeds the page.</summary>
    private bool TryAdd(ByteString key, byte[]? value)
    {
        int bytes = key.Length + (value?.Length ?? 0) + RowOverheadBytes;
        if (_bytes + Math.Min(bytes, pageBytes / 8) > pageBytes)
        {
            return false;
        }

        _bytes += bytes;
        _page.Rows.Add(value is null ? new RowPage.Types.Row { Key = key } : new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value) });
        return true;
    }
}
