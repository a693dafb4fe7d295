using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>A scrub finds what the erasures of release 0.4.0 have left, and nothing that came later.</summary>
public sealed class UntracedTests
{
    private readonly TestShard _shard = new(EntityVersions.Release04);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_work_of_an_entity_that_was_erased_without_a_tombstone_is_named_until_it_is_erased_again(bool isDead)
    {
        Send("t/erased", isDead);
        Send("t/alive", isDead);
        _shard.Commit("t/alive", TestShard.Sending(Enumerable.Repeat(TestShard.Call("cards"), 600)));
        Erase("t/erased");
        _shard.Raise(EntityVersions.Release06);
        Assert.Equal(["t/erased"], Search().Entities);

        _shard.Commit("t/deleted", new Outcome { Deleted = true, Sends = { TestShard.Message("t/other") } });
        Assert.Equal(["t/erased"], Search().Entities);

        Erase("t/erased");
        Assert.Empty(Search().Entities);
    }

    [Fact]
    public void An_entity_that_has_begun_again_is_known_by_the_mark_in_its_history()
    {
        _shard.Commit("t/erased", new Outcome { Events = { new Message { Name = "Born" } } });
        Send("t/erased", isDead: true);
        Erase("t/erased");
        Send("t/erased", isDead: true);

        Assert.Equal(["t/erased"], Search().Entities);
    }

    [Theory]
    [InlineData(EntityVersions.Release04, "kpay", "", true)]
    [InlineData(EntityVersions.Release05, "kpay", "n", false)]
    [InlineData(EntityVersions.Release05, "kpay/tenant", "", false)]
    [InlineData(EntityVersions.Release06, "kpay", "", false)]
    public void Only_a_result_without_links_is_reported(int version, string receipt, string mark, bool isReported)
    {
        _shard.Raise(version);
        var origin = new Origin { Receipt = ByteString.CopyFromUtf8(receipt) };
        var reply = new CallReply { Json = ByteString.CopyFromUtf8("17"), Reason = mark };

        _shard.Commit("$transaction/kpay", new Outcome { Origin = origin, Reply = reply, Deleted = true });

        Assert.Equal(isReported, Search().HasResults);
    }

    private void Erase(string entity) => _shard.Commit(entity, new Outcome { Deleted = true, Erases = true });

    private void Send(string entity, bool isDead)
    {
        _shard.Commit(entity, TestShard.Sending(TestShard.Message("t/other")));
        if (isDead)
        {
            _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("refused"));
            _shard.Plan();
        }
    }

    private UntracedPage Search()
    {
        var all = new UntracedPage();
        for (SearchPosition? next = new(); next is not null;)
        {
            UntracedPage page = _shard.Machine.FindUntraced(next.From);
            all.MergeFrom(page);
            next = page.Next;
        }

        return all;
    }
}
