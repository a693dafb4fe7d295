using System.Buffers;

namespace ActorPhysics.Entities.Formats;

/// <summary>Pooled memory for the large states that one commit rebuilds. The store copies what it keeps of them.</summary>
internal sealed class CommitMemory
{
    private readonly List<byte[]> _rented = [];

    public CommitMemory() => Allocate = Rent;

    public Func<int, Memory<byte>> Allocate { get; }

    /// <summary>The base of the entity's state before the commit; empty if it has none.</summary>
    public ReadOnlyMemory<byte> Base { get; set; }

    public void Release()
    {
        Base = default;
        _rented.ForEach(static array => ArrayPool<byte>.Shared.Return(array));
        _rented.Clear();
    }

    private Memory<byte> Rent(int length)
    {
        _rented.Add(ArrayPool<byte>.Shared.Rent(length));
        return _rented[^1].AsMemory(0, length);
    }
}
