namespace ActorPhysics.Machines.Stores;

/// <summary>
/// Changes that another thread writes, because the database has stalled. Their store keeps them until that is done, so no reader sees a part.
/// </summary>
/// <param name="changes">Nobody changes this tree.</param>
internal sealed class FrozenChanges(CowTree<Change> changes)
{
    private volatile bool _areWritten;

    public bool AreWritten => _areWritten;

    public CowTree<Change> Changes => changes;

    public static void Copy(CowTree<Change> changes, IStoreWriter writer)
    {
        for (CowTreeCursor<Change> change = changes.Scan(default); change.MoveNext();)
        {
            if (change.Value.Value is { } value)
            {
                writer.Put(change.Key, value);
            }
            else
            {
                writer.Delete(change.Key);
            }
        }
    }

    public void WriteBy(Action<Action<IStoreWriter>> write)
    {
        write(writer => Copy(changes, writer));
        _areWritten = true;
    }

    public bool Contains(ReadOnlySpan<byte> key, byte[]? value) =>
        changes.TryGet(key, out Change frozen) && ReferenceEquals(frozen.Value, value);
}
