using ActorPhysics.Akka.Persistence;
using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>What a replica is told of the messages behind its last one; the test is the journal.</summary>
public sealed class JournalReaderSpecs : TestKit
{
    private static readonly TimeSpan Beat = TimeSpan.FromMinutes(1);

    private readonly TestProbe _journal;
    private readonly TestProbe _replica;

    /// <summary>Time passes when the test says so.</summary>
    public JournalReaderSpecs()
        : base(ClusterProvider.Settings + """
            akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit"
            akka.test.single-expect-default = 60 s
            """) => (_journal, _replica) = (CreateTestProbe(), CreateTestProbe());

    [Fact]
    public void Messages_of_its_own_incarnation_are_nothing_to_tell()
    {
        StreamSeen seen = Look(highest: 8, Began(7, incarnation: 3), Began(8, incarnation: 3));

        Assert.Equal(new StreamSeen(null, HasGap: false, IsWhole: true), seen);
    }

    [Fact]
    [Trait("Pitfall", "67")]
    public void The_first_message_of_a_later_incarnation_is_told()
    {
        StreamSeen seen = Look(highest: 9, Began(7, incarnation: 3), Began(8, incarnation: 4), Began(9, incarnation: 5));

        Assert.Equal(4UL, seen.Later?.Incarnation);
    }

    [Fact]
    [Trait("Pitfall", "67")]
    public void A_message_that_is_gone_was_deleted_by_somebody_who_came_later() => Assert.True(Look(highest: 9, Began(8, incarnation: 3)).HasGap);

    [Fact]
    public void More_messages_than_one_look_reads_are_neither_a_gap_nor_certain()
    {
        StreamSeen seen = Look(highest: 1000, [.. Enumerable.Range(7, 256).Select(number => Began(number, incarnation: 3))]);

        Assert.Equal(new StreamSeen(null, HasGap: false, IsWhole: false), seen);
    }

    [Theory]
    [InlineData(null, "the journal does not answer")]
    [InlineData("busy", "busy")]
    public void A_look_that_fails_or_is_never_answered_is_told_and_is_the_readers_last(string? failure, string reason)
    {
        IActorRef reader = _replica.Watch(BeginToLook());
        if (failure is not null)
        {
            _journal.Reply(new ReplayMessagesFailure(new IOException(failure)));
        }

        ((TestScheduler)Sys.Scheduler).Advance(Beat);
        Assert.Equal(new StreamUnreadable(reason), _replica.ExpectMsg<StreamUnreadable>());
        _replica.ExpectTerminated(reader);
    }

    private IActorRef BeginToLook()
    {
        IActorRef journal = _journal;
        IActorRef reader = _replica.ChildActorOf(Props.Create(() => new JournalReader(journal, "replica", Beat, null)));
        _replica.Send(reader, new JournalReader.Look(6, 3));
        Assert.Equal(7, _journal.ExpectMsg<ReplayMessages>().FromSequenceNr);
        return reader;
    }

    private static Persistent Began(long number, ulong incarnation) => new(new IncarnationBegan(incarnation, "a system"), number, "replica");

    /// <summary>Lets the reader look behind message 6, as incarnation 3.</summary>
    private StreamSeen Look(long highest, params Persistent[] found)
    {
        BeginToLook();
        foreach (Persistent message in found)
        {
            _journal.Reply(new ReplayedMessage(message));
        }

        _journal.Reply(new RecoverySuccess(highest));
        return _replica.ExpectMsg<StreamSeen>();
    }
}
