using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Copying;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class LaneRunTests
{
    private const ulong TwoDaysMs = 2 * ReceiptRules.KeyLifetimeMs;

    [Theory]
    [InlineData(EntityVersions.Release05, 0, null, 0)]
    [InlineData(EntityVersions.Release06, 0, null, 63)]
    [InlineData(EntityVersions.Release06, 6000, null, 4)]
    [InlineData(EntityVersions.Release06, 0, 10.0, 0)]
    public void A_run_keeps_to_the_version_and_the_limits(int version, int bytes, double? rate, int followers)
    {
        TestShard shard = NewShard(version);
        shard.Policy = new OutboxPolicy { RatePerSecond = rate };

        Post(shard, "a/1", count: 100, bytes);

        Assert.Equal(followers, Assert.Single(shard.Plan()).Followers.Count);
    }

    [Fact]
    public void Only_the_messages_that_may_have_travelled_are_as_old_as_their_run()
    {
        TestShard shard = NewShard();
        Post(shard, "a/1", count: 2);
        Post(shard, "a/1", count: 1);
        shard.Wait(TwoDaysMs);

        Assert.Equal([TestShard.Start, TestShard.Start, TestShard.Start + TwoDaysMs], DeliverSingly(shard).Select(each => each.Item.SentAt));
    }

    [Fact]
    public void A_paused_sender_begins_no_run()
    {
        TestShard shard = NewShard();
        shard.Commit("a/1", new Outcome { Steering = Steering.Pause });
        Post(shard, "a/1", count: 2);
        shard.Wait(TwoDaysMs);
        shard.Commit("a/1", new Outcome { Steering = Steering.Resume });

        Assert.Equal([TestShard.Start, TestShard.Start + TwoDaysMs], DeliverSingly(shard).Select(each => each.Item.SentAt));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_a_run_in_doubt_no_follower_counts_as_unattempted(bool isInDoubt)
    {
        TestShard shard = NewShard();
        Post(shard, "a/1", count: 2);
        AttemptResult result = AttemptResult.Done();
        result.Settlement.DoubtsRun = isInDoubt;

        shard.End(Assert.Single(shard.Plan()), result);

        Assert.Equal(!isInDoubt, Assert.Single(shard.Plan()).IsFirst);
    }

    [Theory]
    [InlineData(false, TwoDaysMs)]
    [InlineData(true, 0UL)]
    public void A_pause_ends_a_run_unless_that_is_in_doubt(bool isInDoubt, ulong sentAfterMs)
    {
        TestShard shard = NewShard();
        Post(shard, "a/1", count: 3);
        AttemptResult result = AttemptResult.Done();
        result.Settlement.DoubtsRun = isInDoubt;
        shard.End(Assert.Single(shard.Plan()), result);

        shard.Commit("a/1", new Outcome { Steering = Steering.Pause });
        Assert.Empty(shard.Plan());
        shard.Wait(TwoDaysMs);
        shard.Commit("a/1", new Outcome { Steering = Steering.Resume });

        Assert.Equal([TestShard.Start, TestShard.Start + sentAfterMs], DeliverSingly(shard).Select(each => each.Item.SentAt));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void A_commit_settles_for_a_sender_that_is_being_copied_and_not_for_a_frozen_one(bool isFrozen, int stillOwed)
    {
        string[] ids = [.. Enumerable.Range(1, 20).Select(number => $"a/{number}")];
        ILookup<bool, string> moves = ids.ToLookup(id => TestHandoff.Upper.Contains(ShardingKind.Hash, ByteString.CopyFromUtf8(id).Span));
        var split = new TestHandoff(TestHandoff.NewShard(1, KeyRange.All), TestHandoff.NewShard(2, range: null), 1);
        split.Giver.Commit(moves[true].First(), TestShard.Sending(TestShard.Message(moves[false].First())));
        Attempt message = Assert.Single(split.Giver.Plan());
        while (!split.Offer())
        {
            split.Giver.Wait(1);
        }

        while (!split.CopyPage())
        {
            split.Taker.Wait(1);
        }

        var outcome = new Outcome { Settles = new LaneItem { Lane = message.Lane, Number = message.Item.Number } };
        Action handle = () => Assert.Equal(Verdict.Done, split.Giver.Handle(message, outcome));
        Action freeze = () => Assert.Equal(HandoffRefusal.None, split.Freeze());
        (isFrozen ? freeze + handle : handle + freeze)();
        while (!split.CopyPage())
        {
            split.Taker.Wait(1);
        }

        Assert.Equal(HandoffRefusal.None, split.CarryParcel());
        split.Release();

        Assert.Equal(0, split.Giver.Queue(OwedQueues.Messages).Pending);
        Assert.Equal(stillOwed, split.Taker.Queue(OwedQueues.Messages).Pending);
        Assert.Equal(stillOwed, split.Taker.Plan().Count);
    }

    [Fact]
    public void Runs_yield_to_clients_and_leave_each_lane_its_slot()
    {
        TestShard shard = NewShard();
        shard.Pressure = Pressure.Calling;
        Enumerable.Range(1, 20).ToList().ForEach(sender => Post(shard, $"a/{sender}", count: 50));

        List<Attempt> begun = shard.Plan();

        Assert.Equal(8, begun.Count);
        Assert.Equal(EntityRequests.MaxRunLength, begun.Sum(each => each.Followers.Count));
    }

    [Fact]
    public void A_follower_from_the_end_of_a_newsletter_puts_no_other_sender_behind_that()
    {
        TestShard shard = NewShard();
        shard.Policy = new OutboxPolicy { MostInFlight = 1 };
        shard.Commit("a/1", TestShard.Sending(Enumerable.Range(1, 100).Append(1).Select(reader => TestShard.Message($"b/{reader}"))));
        shard.End(Assert.Single(shard.Plan()), AttemptResult.Done() with { Followers = [AttemptResult.Done()] });
        Attempt second = Assert.Single(shard.Plan());

        Post(shard, "a/2", count: 1);
        shard.End(second, AttemptResult.Done());

        Assert.InRange(DeliverSingly(shard).FindIndex(each => TestShard.OwnerOf(each) == "a/2"), 0, 1);
    }

    private static TestShard NewShard(int version = EntityVersions.Release06) => new(version)
    {
        Policy = new OutboxPolicy(),
        Sees = view => view with { MaxRunBytes = TestShard.MaxCommandBytes / 2, IsOwn = lane => lane.LeaderEpoch == 1 },
    };

    private static void Post(TestShard shard, string sender, int count, int bytes = 0)
    {
        Send message = TestShard.Message("b/1");
        message.Message.Json = ByteString.CopyFrom(new byte[bytes]);
        shard.Commit(sender, TestShard.Sending(Enumerable.Repeat(message, count)));
    }

    private static List<Attempt> DeliverSingly(TestShard shard)
    {
        List<Attempt> all = [];
        while (shard.Plan() is [var next])
        {
            all.Add(next);
            shard.End(next, AttemptResult.Done());
        }

        return all;
    }
}
