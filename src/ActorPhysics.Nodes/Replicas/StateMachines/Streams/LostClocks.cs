using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>The gaps that restores and forced recoveries left in a shard's clock. An offset inside one is that of a lost event. See docs/design/streams.md.</summary>
internal sealed class LostClocks(StateStore store)
{
    /// <summary>The first version of the machine that keeps them.</summary>
    public const int Version = 2;

    // It decides replicated state, so it cannot change.
    private const int MaxGaps = 16;
    private const ulong Open = ulong.MaxValue;

    /// <summary>Null if there are none. Invariant: only the last may be open, and then it begins at the shard's clock.</summary>
    public ClockGaps? Stored { get; private set; } = store.TryGet(StreamKeys.LostClocks, out ReadOnlyMemory<byte> value) ? ClockGaps.Parser.ParseFrom(value.Span) : null;

    /// <summary>Whether the clock has not advanced since the last loss.</summary>
    public bool IsOpen => Stored?.Gaps[^1].Before == Open;

    private IEnumerable<ClockGap> Gaps => Stored?.Gaps ?? [];

    public void OpenAfter(ulong clock) => Save(UnusedAt(Gaps, clock));

    public void CloseBefore(ulong clock)
    {
        if (Stored?.Gaps[^1] is { Before: Open } last)
        {
            last.Before = clock;
            Save();
        }
    }

    public void Join(ulong clock, LostClocks other, ulong otherClock) => Save(Join(Gaps, clock, other.Gaps, otherClock));

    /// <summary>The parts of either shard's gaps that the other has not used.</summary>
    public static IEnumerable<ClockGap> Join(IEnumerable<ClockGap> own, ulong clock, IEnumerable<ClockGap> other, ulong otherClock) =>
        Overlaps(own, UnusedAt(other, otherClock)).Concat(Overlaps(UnusedAt(own, clock), other));

    public static ClockGaps Newest(IEnumerable<ClockGap> gaps) =>
        new() { Gaps = { gaps.DistinctBy(gap => gap.After).OrderBy(gap => gap.After).TakeLast(MaxGaps) } };

    public void Save() => Save(Gaps);

    private static IEnumerable<ClockGap> Overlaps(IEnumerable<ClockGap> first, IEnumerable<ClockGap> second) =>
        from one in first
        from other in second
        let both = new ClockGap { After = Math.Max(one.After, other.After), Before = Math.Min(one.Before, other.Before) }
        where both.After < both.Before
        select both;

    private static IEnumerable<ClockGap> UnusedAt(IEnumerable<ClockGap> gaps, ulong clock) =>
        gaps.Append(new ClockGap { After = clock, Before = Open });

    private void Save(IEnumerable<ClockGap> gaps)
    {
        ClockGaps kept = Newest(gaps);
        Stored = kept.Gaps.Count > 0 ? kept : null;
        if (Stored is null)
        {
            store.Delete(StreamKeys.LostClocks);
        }
        else
        {
            store.PutOwned(StreamKeys.LostClocks, kept.ToByteArray());
        }
    }
}
