using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage;

namespace ActorPhysics.Hosting.Tests.Journal;

/// <summary>A journal that is kept in files.</summary>
public abstract class DurableJournalHarness : JournalHarness
{
    /// <summary>How much of the places to damage is left out: opening may be slow.</summary>
    public virtual int Stride => 1;

    /// <summary>The files of the closed journal, by name.</summary>
    public abstract Dictionary<string, byte[]> ReadFiles();

    /// <summary>Replaces all files of the closed journal.</summary>
    public abstract void WriteFiles(IReadOnlyDictionary<string, byte[]> files);

    /// <summary>The files that one append writes, in the order in which it makes them durable.</summary>
    public abstract IReadOnlyList<string> WriteOrder(IEnumerable<string> names);

    /// <summary>Makes the fsyncs of the open journal fail until told otherwise.</summary>
    public abstract void LetSyncFail(bool fails);

    /// <summary>Takes all room, or gives plenty of it back.</summary>
    public abstract void FillDisk(bool isFull);

    /// <summary>The journal, or the storage exception that opening it threw.</summary>
    internal IJournal? TryOpen()
    {
        try
        {
            return Open();
        }
        catch (StorageException)
        {
            return null;
        }
    }
}
