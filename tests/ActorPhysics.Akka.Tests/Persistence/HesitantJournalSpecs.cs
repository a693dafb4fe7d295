using System.Collections.Immutable;
using ActorPhysics.Testing;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorPhysics.Akka.Tests.Persistence;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class HesitantJournalSpecs
{
    [Fact]
    public async Task A_journal_that_cannot_be_read_for_a_moment_does_not_end_the_replica()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            1,
            $$"""
            actorphysics.persistence.journal = "hesitant"
            hesitant { class = "{{typeof(HesitantJournal).FullName}}, ActorPhysics.Akka.Tests", plugin-dispatcher = "akka.actor.default-dispatcher" }
            """);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        await counter.ApplyAsync(new Add(1));

        HesitantJournal.Refusals = 2;
        (Total total, _) = await counter.ApplyAsync(new Add(1), TimeSpan.FromSeconds(30));

        Assert.Equal(new Total(2, 2), total);
        Assert.True(HesitantJournal.Refusals <= 0);
        Assert.Equal(1UL, (await ActorPhysics.Get(cluster[1]).ReplicaAsync(PhysicsCluster.Group)).Incarnation);
    }
}

/// <summary>Keeps one message of a number, in memory, and refuses to be read as often as it is told to.</summary>
public sealed class HesitantJournal : MemoryJournal
{
    private static int _refusals;

    public static int Refusals
    {
        get => Volatile.Read(ref _refusals);
        set => Volatile.Write(ref _refusals, value);
    }

    /// <summary>Every reading begins with it.</summary>
    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        Interlocked.Decrement(ref _refusals) >= 0
            ? Task.FromException<long>(new IOException("busy"))
            : base.ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr, cancellationToken);

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        AtomicWrite[] writes = [.. messages];
        foreach (AtomicWrite write in writes)
        {
            if (write.LowestSequenceNr <= await base.ReadHighestSequenceNrAsync(write.PersistenceId, 0, cancellationToken))
            {
                throw new InvalidOperationException($"message {write.LowestSequenceNr} is there already");
            }
        }

        return await base.WriteMessagesAsync(writes, cancellationToken);
    }
}
