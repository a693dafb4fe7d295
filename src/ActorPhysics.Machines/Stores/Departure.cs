using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos;
using Google.Protobuf;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// The giver's side of a copy, while it still serves the range. It numbers the changes of the rows that leave, and counts the rows that stay.
/// Invariant: the counts cover exactly the staying rows before <see cref="Transit.JobFrom"/>, or all of them once that is empty.
/// </summary>
internal sealed class Departure(RowTransit transit) : IRowObserver
{
    // It decides replicated state, so it cannot change.
    private const long KeptSteps = 1024;

    private Transit State => transit.State;

    /// <summary>A taker that lacks an earlier change must begin again, so a stalled handoff does not fill the giver's disk.</summary>
    public static long FirstKeptChange(Transit state) => Math.Max(0, state.Position.Changes - (KeptSteps * state.StepRows));

    public void OnChanged(ReadOnlySpan<byte> key, byte[]? former, byte[]? value)
    {
        if (key[0] < transit.Layout.FirstMovingTable || (former is not null && value is not null && former.AsSpan().SequenceEqual(value)))
        {
            return;
        }

        if (transit.Moving!.Contains(key))
        {
            transit.Store.Add(transit.NoteKeyOf(State.Position.Changes++), key);
            if (FirstKeptChange(State) is > 0 and var first)
            {
                transit.Store.Delete(transit.NoteKeyOf(first - 1));
            }

            transit.Save();
        }
        else if (transit.Layout.IsCounted(key[0]) && (State.JobFrom.IsEmpty || key.SequenceCompareTo(State.JobFrom.Span) < 0))
        {
            transit.Count(key, former, value);
            transit.Save();
        }
    }

    public void CountStep()
    {
        StoreCursor row = transit.Store.ScanAll(State.JobFrom.Span);
        bool hasMore = MoveToCounted(ref row);
        for (int rows = 0, bytes = 0; hasMore && rows < State.StepRows && bytes < RowTransit.StepBytes; rows++, hasMore = MoveToCounted(ref row))
        {
            bytes += row.Value.Length;
            if (!transit.Moving!.Contains(row.Key))
            {
                transit.Count(row.Key, former: null, row.Value.ToArray());
            }
        }

        State.JobFrom = hasMore ? ByteString.CopyFrom(row.Key) : ByteString.Empty;
        transit.Save();
    }

    private bool MoveToCounted(ref StoreCursor row)
    {
        while (row.MoveNext())
        {
            if (transit.Layout.IsCounted(row.Key[0]))
            {
                return true;
            }

            row = transit.Store.ScanAll([checked((byte)(row.Key[0] + 1))]);
        }

        return false;
    }
}
