using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;

namespace ActorPhysics.Hosting.Tests.Journal;

public sealed class MemoryJournalHarness : JournalHarness
{
    internal override IJournal Open() => new MemoryJournal();
}

public sealed class MemoryJournalConformance : JournalConformance<MemoryJournalHarness>;
