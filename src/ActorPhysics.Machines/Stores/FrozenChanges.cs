namespace ActorPhysics.Machines.Stores;

/// <summary>
/// Changes that another thread writes, because the database has stalled. Their store keeps them until that is done, so no reader sees a part.
/// </summary>
/// <param name="changes">Nobody changes this tree. A null value is a deletion.</param>
internal sealed class FrozenChanges(CowTree<byte[]?> changes)
{
    private volatile bool _areWritten;

    public bool AreWritten => _areWritten;

    public static void Copy(CowTree<byte[]?> changes, IStoreWriter writer)
    {
        for (CowTreeCursor<byte[]?> change = changes.Scan(default); change.MoveNext();)
        {
            if (change.Value is { } value)
            {
                writer.Put(change.Key, value);
            }
            else
            {
                writer.Delete(change.Key);
            }
        }
    }

    public void WriteTo(IEmbeddedDatabase database, byte table)
    {
        database.Write(table, writer => Copy(changes, writer));
        _areWritten = true;
    }

    public bool Contains(ReadOnlySpan<byte> key, byte[]? value) => changes.TryGet(key, out byte[]? frozen) && ReferenceEquals(frozen, value);
}
