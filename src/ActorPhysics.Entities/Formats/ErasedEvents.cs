using System.IO.Hashing;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Formats;

/// <summary>The trace of an erased event, by which a reader notices a lost history.</summary>
internal static class ErasedEvents
{
    /// <summary>The <see cref="HashOfClock"/> of an erased event; null if the row, which follows that event, does not have it.</summary>
    public static uint? ErasedClockIn(EventRow row, long number)
    {
        long place = row.Number - 1 - number;
        return place >= 0 && place < row.ErasedClocks.Count ? row.ErasedClocks[(int)place] : null;
    }

    /// <summary>It has 14 bits, too few to tell when the event happened.</summary>
    public static uint HashOfClock(ulong clock) => XxHash32.HashToUInt32(SortableNumber.Bytes((long)clock)) >> 18;
}
