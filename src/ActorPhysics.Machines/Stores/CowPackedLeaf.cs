namespace ActorPhysics.Machines.Stores;

/// <summary>Entries in the form in which a snapshot has them. They never change.</summary>
internal interface IPackedEntries<TValue>
{
    CowLeaf<TValue> Unpack(ulong generation, int entries);
}

/// <summary>
/// A leaf as a snapshot has it. A large state is back as soon as it was looked through; objects are made of those entries that somebody needs.
/// </summary>
internal sealed class CowPackedLeaf<TValue> : CowChild<TValue>
{
    /// <param name="packed">The entries.</param>
    /// <param name="entries">Their number, between the least and the most that a leaf may have.</param>
    public CowPackedLeaf(IPackedEntries<TValue> packed, int entries)
        : base(generation: 0) => (Packed, Count) = (packed, entries);

    public IPackedEntries<TValue> Packed { get; }

    public CowLeaf<TValue> Unpack() => Packed.Unpack(Generation, Count);
}
