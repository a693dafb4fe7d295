using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Streams;

/// <summary>
/// Maps the positions of a space's events to rising numbers. Applications store those, so the mapping cannot change. See docs/design/persistence-plugins.md.
/// </summary>
/// <param name="FirstClock">Of the space's first event.</param>
internal readonly record struct FeedNumbering(ulong FirstClock)
{
    // Shards that were merged may have used the same clock. Each has a slot, by its group's id.
    private const int Slots = 32;

    /// <summary>Below the number of any event. It is scattered over [2^61, 2^62), so that the numbers of different spaces lie far apart.</summary>
    public long Origin => (1L << 61) + (long)(unchecked(FirstClock * 0x9E3779B97F4A7C15) >> 3);

    public long LastOf(ulong clock) => NumberOf(clock, Slots - 1);

    /// <param name="number">At least <see cref="Origin"/>.</param>
    public ulong ClockOf(long number) => FirstClock - 1 + (ulong)((number - Origin) / Slots);

    /// <summary>Numbers the entries that have one clock.</summary>
    /// <exception cref="NotSupportedException">Two of them have the same slot.</exception>
    public SortedList<long, FeedEntry> Number(IEnumerable<FeedEntry> entries)
    {
        SortedList<long, FeedEntry> numbered = [];
        foreach (FeedEntry entry in entries)
        {
            if (!numbered.TryAdd(NumberOf(entry.Clock, entry.Group), entry))
            {
                throw new NotSupportedException("Two events from shards that were merged would have the same sequence offset. Use vector offsets.");
            }
        }

        return numbered;
    }

    private long NumberOf(ulong clock, ulong group) => checked(Origin + ((long)(clock - FirstClock + 1) * Slots) + (long)(group % Slots));
}
