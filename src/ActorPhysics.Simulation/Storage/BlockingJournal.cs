using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Storage;

/// <summary>One stream of a journal, for code that blocks until its append is durable. The simulation has one thread, so that takes no time.</summary>
/// <param name="failed">Ends the process.</param>
internal sealed class BlockingJournal(IJournal journal, SimulatedDisk disk, DiskCondition condition, SeededRandom random, Action failed) : IJournal
{
    public IReadOnlyList<JournalStreamId> Streams => journal.Streams;
    public int MaxAppendBytes => journal.MaxAppendBytes;

    public JournalReplay Replay(JournalStreamId stream) => journal.Replay(stream);

    public void Append(JournalStreamId stream, JournalSequence first, IReadOnlyList<JournalRecord> records, PersistTicket ticket, IJournalCallback callback)
    {
        disk.Write(first, records);
        if (condition.FailsNextSync)
        {
            condition.FailsNextSync = false;
            disk.Crash(random);
            failed();
            throw new SimulatedStorageException("the simulated fsync failed");
        }

        disk.MakeDurable(disk.Written);
        callback.Durable(ticket);
    }

    public void DeleteThrough(JournalStreamId stream, JournalSequence through) => journal.DeleteThrough(stream, through);
}
