using System.Collections.Immutable;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Testing;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorPhysics.Akka.Tests.Persistence;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class JournalProbeSpecs
{
    [Fact]
    public async Task A_journal_that_takes_two_messages_of_one_number_is_refused_at_start()
    {
        JournalUnfitException refusal = await Assert.ThrowsAsync<JournalUnfitException>(
            () => PhysicsCluster.StartAsync(1, "actorphysics.persistence.journal = akka.persistence.journal.inmem"));

        Assert.Contains("two messages of one number", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_journal_that_breaks_after_its_first_message_is_not_taken_for_one_that_refuses_a_number()
    {
        JournalUnfitException refusal = await Assert.ThrowsAsync<JournalUnfitException>(() => PhysicsCluster.StartAsync(
            1,
            $$"""
            actorphysics.persistence.journal = "breaking"
            breaking { class = "{{typeof(BreakingJournal).FullName}}, ActorPhysics.Akka.Tests", plugin-dispatcher = "akka.actor.default-dispatcher" }
            """));

        Assert.Contains("cannot be written: the disk is gone", refusal.Message, StringComparison.Ordinal);
    }
}

/// <summary>Takes one message, and fails from then on.</summary>
public sealed class BreakingJournal : MemoryJournal
{
    private int _writes;

    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) => _writes++ == 0
        ? base.WriteMessagesAsync(messages, cancellationToken)
        : Task.FromException<IImmutableList<Exception>>(new IOException("the disk is gone"));
}
