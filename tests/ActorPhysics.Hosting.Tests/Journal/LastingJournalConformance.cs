using ActorPhysics.Nodes.Replicas.Ports;
using static ActorPhysics.Hosting.Tests.Journal.StreamUser;

namespace ActorPhysics.Hosting.Tests.Journal;

/// <summary>What every journal does that keeps its records over the end of its process.</summary>
public abstract class LastingJournalConformance<THarness> : JournalConformance<THarness>
    where THarness : JournalHarness, new()
{
    protected static readonly string[] FirstTexts = ["!promise 1", "a", "b"];

    [Fact]
    public void Records_survive_closing_and_opening()
    {
        IJournal journal = Harness.Open();
        new StreamUser(journal, Id(1)).Persist(FirstTexts);
        new StreamUser(journal, Id(2)).Persist("other");
        JournalHarness.Close(journal);

        IJournal reopened = Harness.Open();
        var user = new StreamUser(reopened, Id(1));
        Assert.Equal(FirstTexts, Texts(user.Found));
        Assert.Equal("!promise 1", GuardedText(user.Found));
        user.Persist("c");
        JournalHarness.Close(reopened);

        IJournal again = Harness.Open();
        Assert.Equal([.. FirstTexts, "c"], Texts(again.Replay(Id(1))));
        Assert.Equal(["other"], Texts(again.Replay(Id(2))));
        JournalHarness.Close(again);
    }

    [Fact]
    public void What_is_queued_when_the_journal_is_closed_is_written_first()
    {
        IJournal journal = Harness.Open();
        var user = new StreamUser(journal, Id(1));
        for (int i = 0; i < 100; i++)
        {
            user.Append($"record {i}");
        }

        JournalHarness.Close(journal);

        Assert.Equal(100, user.Outcomes.Heard.Count(heard => heard.Fault is null));
        IJournal reopened = Harness.Open();
        Assert.Equal(100, reopened.Replay(Id(1)).Records.Count);
        JournalHarness.Close(reopened);
    }

    [Fact]
    public void Deletions_survive_closing_and_opening()
    {
        IJournal journal = Harness.Open();
        var user = new StreamUser(journal, Id(1));
        user.Persist("!promise", "a", "b");
        user.DeleteThrough(2);
        user.Barrier();
        JournalHarness.Close(journal);

        IJournal reopened = Harness.Open();
        JournalReplay replay = reopened.Replay(Id(1));
        Assert.Equal(["b"], Texts(replay));
        Assert.Equal(new JournalSequence(2), replay.DeletedThrough);
        Assert.Equal("!promise", GuardedText(replay));
        Assert.IsType<JournalVerdict.Clean>(replay.Verdict);
        JournalHarness.Close(reopened);
    }
}
