using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Hosting.Tests.Journal;

/// <summary>What the conformance suite asks of a journal under test beside the journal itself.</summary>
public abstract class JournalHarness : IDisposable
{
    /// <summary>Opens the journal; the caller closes what was opened before.</summary>
    internal abstract IJournal Open();

    internal static void Close(IJournal journal) => (journal as IDisposable)?.Dispose();

    public virtual void Dispose()
    {
    }
}
