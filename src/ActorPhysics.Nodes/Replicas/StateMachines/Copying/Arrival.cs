using System.Buffers;
using System.IO.Hashing;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Copying;

/// <summary>The taker's side of a copy. It puts pages together from their pieces, and stores their rows hidden among its own.</summary>
internal sealed class Arrival(RowTransit transit)
{
    private Transit State => transit.State;

    /// <summary>Takes a piece of the next page. Pieces come in any order. Returns false if they turn out not to be what was sealed.</summary>
    /// <exception cref="InvalidDataException">The page has a row from outside the range.</exception>
    public bool Take(PagePiece piece)
    {
        ReadOnlyMemory<byte>? whole = (ulong)piece.Data.Length == piece.Seal.LengthBytes ? piece.Data.Memory : Collect(piece);
        bool isSound = true;
        if (whole is { } page)
        {
            DropPieces();
            isSound = XxHash3.HashToUInt64(page.Span) == piece.Seal.Checksum;
            if (isSound)
            {
                Store(RowPage.Parser.ParseFrom(page.Span));
                State.Position = piece.To;
            }
        }

        transit.Save();
        return isSound;
    }

    /// <summary>The rows are the shard's own from now on. Returns their counts.</summary>
    public IRowCounts Finish()
    {
        IRowCounts counts = transit.Counts;
        DropPieces();
        transit.Enter(new Transit());
        return counts;
    }

    /// <summary>Returns the page once all its pieces have come.</summary>
    private ReadOnlyMemory<byte>? Collect(PagePiece piece)
    {
        if (!piece.Seal.Equals(State.PartialPage))
        {
            DropPieces();
            State.PartialPage = piece.Seal;
        }

        byte[] key = transit.NoteKeyOf(State.PartialFrom + piece.OffsetBytes);
        State.PartialBytes += piece.Data.Length - (transit.Store.FindAny(key)?.Length ?? 0);
        transit.Store.Put(key, piece.Data.Span);
        if ((ulong)State.PartialBytes < piece.Seal.LengthBytes)
        {
            return null;
        }

        var page = new ArrayBufferWriter<byte>((int)State.PartialBytes);
        for (StoreCursor stored = transit.NotesFrom(State.PartialFrom); stored.MoveNext();)
        {
            page.Write(stored.Value);
        }

        return page.WrittenMemory;
    }

    private void DropPieces()
    {
        if (State.PartialPage is not null)
        {
            List<(byte[] Key, int Bytes)> pieces = [];
            for (StoreCursor stored = transit.NotesFrom(State.PartialFrom); stored.MoveNext();)
            {
                pieces.Add((stored.Key.ToArray(), stored.Value.Length));
            }

            pieces.ForEach(piece => transit.Store.Remove(piece.Key, piece.Bytes));

            // The next page gets other keys, so that no scan passes these on disk.
            State.PartialFrom += (long)State.PartialPage.LengthBytes;
            State.PartialPage = null;
            State.PartialBytes = 0;
        }
    }

    private void Store(RowPage page)
    {
        ReadOnlySpan<byte> walkFrom = State.Position.WalkFrom.Span;
        long sizeBefore = transit.Store.SizeBytes;
        foreach (RowPage.Types.Row row in page.Rows)
        {
            ReadOnlySpan<byte> key = row.Key.Span;
            if (!transit.Moving!.Contains(key))
            {
                throw new InvalidDataException("A copied row does not belong to the range.");
            }

            // No earlier page had a row that the walk had not reached.
            bool isNew = !walkFrom.IsEmpty && key.SequenceCompareTo(walkFrom) >= 0;
            byte[]? former = isNew ? null : transit.Store.FindAny(key);
            if (transit.Layout.IsCounted(key[0]))
            {
                transit.Count(key, former, row.HasValue ? row.Value.ToByteArray() : null);
            }

            switch (row.HasValue, former)
            {
                case (true, null):
                    transit.Store.Add(key, row.Value.Span);
                    break;
                case (true, not null):
                    transit.Store.Put(key, row.Value.Span);
                    break;
                case (false, not null):
                    transit.Store.Remove(key, former.Length);
                    break;
            }
        }

        State.CopiedBytes += transit.Store.SizeBytes - sizeBefore;
    }
}
