using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>Erasures in a feed that one step does not get through.</summary>
public sealed class FeedErasureTests
{
    private const int Others = 3000;

    [Theory]
    [InlineData(EntityVersions.Release04)]
    [InlineData(EntityVersions.Release05)]
    public void No_watcher_sees_an_erased_state_and_the_store_loses_it(int version)
    {
        TestShard shard = Filled(version);
        Erase(shard, "t/x");
        Assert.Equal(version == EntityVersions.Release05, HasSecret(shard, "x"));
        Put(shard, "t/x", "again");

        // The pass has left the first state of this one behind.
        shard.Wait(1);
        Erase(shard, "t/y");
        do
        {
            Assert.Equal(["", "", "", "again"], Watch(shard, "t/x"));
            Assert.Equal(["", "", ""], Watch(shard, "t/y"));
        }
        while (TryStep(shard));

        Assert.False(HasSecret(shard, ""));
        Assert.False(shard.Machine.Tables.Scan(EntityTable.ErasedInFeed).MoveNext());
        long counted = shard.Machine.Tables.FeedBytes;
        shard.Machine.Tables.Recount();
        Assert.Equal(shard.Machine.Tables.FeedBytes, counted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_unfinished_erasure_goes_on_after_a_split_and_a_restore(bool splits)
    {
        TestShard shard = Filled(EntityVersions.Release05);
        Erase(shard, "t/x");
        TestShard next = splits ? SplitOff(shard) : shard.Restore(incarnation: 8);
        Assert.True(HasSecret(next, "x"));
        do
        {
            Assert.Equal(["", "", ""], Watch(next, "t/x"));
        }
        while (TryStep(next));

        Assert.False(HasSecret(next, "x"));
        Assert.Equal(["secret-y", "secret-y"], Watch(next, "t/y"));
    }

    [Fact]
    public void More_erasures_than_one_step_takes_all_end()
    {
        TestShard shard = Filled(EntityVersions.Release05);
        for (int i = 0; i < Others; i++)
        {
            Erase(shard, $"t/{i}");
        }

        Assert.Contains(false, Enumerable.Range(0, 30).Select(_ => TryStep(shard)));
        Assert.False(shard.Machine.Tables.Scan(EntityTable.ErasedInFeed).MoveNext());
        Assert.Equal(["", ""], Watch(shard, $"t/{Others - 1}"));
    }

    private static TestShard Filled(int version)
    {
        var shard = new TestShard(version);
        foreach (string id in (string[])["x", "y", .. Enumerable.Range(0, Others).Select(i => $"{i}"), "x", "y"])
        {
            Put(shard, $"t/{id}", id is "x" or "y" ? $"secret-{id}" : "other");
        }

        return shard;
    }

    private static TestShard SplitOff(TestShard giver)
    {
        using var bytes = new MemoryStream();
        KeyRange moving = KeyRange.TryCreate(KeyPoint.At(SpaceKey.OfText("t/m")), null)!.Value;
        using IStateCapture part = giver.Machine.Partition(moving, ShardingKind.Ordered);
        part.WriteTo(bytes);
        bytes.Position = 0;
        var taker = new TestShard(EntityVersions.Release05);
        taker.Machine.Absorb(bytes);
        return taker;
    }

    private static void Put(TestShard shard, string entity, string state)
    {
        EntityRequest request = shard.RequestOf(entity, new Outcome());
        request.Commit.Outcomes[0].State = ByteString.CopyFromUtf8(state);
        Assert.Equal(Verdict.Done, shard.Apply(request));
    }

    private static void Erase(TestShard shard, string entity) =>
        Assert.Equal(Verdict.Done, shard.Commit(entity, new Outcome { Deleted = true, Erases = true }));

    private static bool TryStep(TestShard shard)
    {
        bool isDue = shard.Machine.NextDue <= new LogTime(shard.Now);
        if (isDue)
        {
            shard.Wait(1);
        }

        return isDue;
    }

    private static string[] Watch(TestShard shard, string entity)
    {
        var read = new ReadFeed { Tag = ByteString.CopyFromUtf8(entity), ThroughClock = shard.Machine.Tables.Clock, Limit = 100 };
        return [.. ChangeFeed.Read(shard.Machine.Tables, read, omitsStates: false).Entries.Select(entry => entry.Event.Data.ToStringUtf8())];
    }

    private static bool HasSecret(TestShard shard, string id)
    {
        using var bytes = new MemoryStream();
        using IStateCapture all = shard.Machine.Capture();
        all.WriteTo(bytes);
        return Encoding.Latin1.GetString(bytes.ToArray()).Contains($"secret-{id}", StringComparison.Ordinal);
    }
}
