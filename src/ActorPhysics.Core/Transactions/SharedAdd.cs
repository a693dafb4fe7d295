using ActorPhysics.Core.Space;

namespace ActorPhysics.Core.Transactions;

/// <summary>An add whose result nobody sees. It shares its key with others of its kind. See docs/design/hot-keys.md.</summary>
/// <param name="Command">Its index among the commands of its part.</param>
/// <param name="AtLeast">The lowest sum that it accepts.</param>
internal sealed record SharedAdd(int Command, SpaceKey Key, long Amount, long AtLeast)
{
    /// <summary>The escrow test: whether every add succeeds, whichever of the others commit before it.</summary>
    public static bool AllFit(long value, ReadOnlySpan<SharedAdd> adds)
    {
        Int128 lowest = value, highest = value, needed = long.MinValue;
        foreach (SharedAdd add in adds)
        {
            lowest += Math.Min(add.Amount, 0);
            highest += Math.Max(add.Amount, 0);
            needed = Int128.Max(needed, (Int128)add.AtLeast - Math.Max(add.Amount, 0));
        }

        return lowest >= needed && highest <= long.MaxValue;
    }

    /// <summary>The add on this key, or null.</summary>
    /// <param name="adds">Sorted by key.</param>
    public static SharedAdd? Find(ReadOnlySpan<SharedAdd> adds, SpaceKey key) => adds.BinarySearch(new ByKey(key)) is var index and >= 0 ? adds[index] : null;

    private readonly struct ByKey(SpaceKey key) : IComparable<SharedAdd>
    {
        public int CompareTo(SharedAdd? other) => key.CompareTo(other!.Key);
    }
}
