using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Streams;

/// <summary>
/// Maps the positions of a space's events to rising numbers. Applications store those, so the mapping cannot change. See docs/design/persistence-plugins.md.
/// </summary>
/// <param name="FirstClock">Of the space's first event.</param>
internal readonly record struct FeedNumbering(ulong FirstClock)
{
    // Shards that were merged may have used the same clock. Each has a slot, by its group's id.
    private const int Slots = StreamRequests.SlotsPerClock;

    /// <summary>Below the number of any event. It is scattered over [2^61, 2^62), so that the numbers of different spaces lie far apart.</summary>
    public long Origin => (1L << 61) + (long)(unchecked(FirstClock * 0x9E3779B97F4A7C15) >> 3);

    public long LastOf(ulong clock) => NumberOf(clock, Slots - 1);

    /// <param name="number">At least <see cref="Origin"/>.</param>
    public ulong ClockOf(long number) => FirstClock - 1 + (ulong)((number - Origin) / Slots);

    /// <summary>
    /// Numbers the entries that have one clock, and returns those that follow an offset. Where slots coincide, the earlier entries move down, so
    /// a deletion never lowers a number. Those that find no room get the number before the clock, after which all of them come again.
    /// </summary>
    public IEnumerable<(long Number, FeedEntry Entry)> Number(IEnumerable<FeedEntry> entries, long after)
    {
        Stack<(long, FeedEntry)> numbered = [];
        long number = long.MaxValue;
        foreach (FeedEntry entry in entries.OrderByDescending(each => (each.Group % Slots, each.Group)))
        {
            long first = NumberOf(entry.Clock, group: 0);
            number = Math.Clamp(number - 1, first - 1, NumberOf(entry.Clock, entry.Group));
            if (Math.Max(number, first) > after)
            {
                numbered.Push((number, entry));
            }
        }

        return numbered;
    }

    private long NumberOf(ulong clock, ulong group) => checked(Origin + ((long)(clock - FirstClock + 1) * Slots) + (long)(group % Slots));
}
