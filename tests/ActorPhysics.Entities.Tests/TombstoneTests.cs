using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

public sealed class TombstoneTests
{
    private const string Person = "t/person";

    private static readonly ByteString Key = ByteString.CopyFromUtf8(Person);

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);

    [Fact]
    public void A_handler_that_found_no_entity_is_overtaken_by_an_erasure()
    {
        EntityRequest late = _shard.RequestOf(Person, new Outcome());
        late.Commit.ExpectedErasure = 0;

        Erase();

        Assert.Equal(Verdict.Conflict, _shard.Apply(late));
    }

    [Fact]
    public void An_erasure_drops_the_staged_items_of_a_put_back_and_refuses_the_rest_of_it()
    {
        var items = new CollectionEdits { Name = "notes", Items = { new Item { Key = Key, Value = Key } } };
        Assert.Equal(Verdict.Done, Stage(number: 1));

        Erase();
        _shard.Wait(1);

        Assert.False(_shard.Machine.Tables.Scan(EntityTable.Items).MoveNext());
        Assert.Equal(Verdict.Conflict, Stage(number: 2));
        Assert.Equal(Verdict.Conflict, _shard.Commit(Person, new Outcome { PutBack = new PutBack { Token = 7, IsStaged = true } }));

        Verdict Stage(uint number) =>
            _shard.Apply(new EntityRequest { Key = Key, PutBackPage = new() { Token = 7, Number = number, Items = items } });
    }

    [Fact]
    public void The_result_of_a_transaction_expires_before_its_links_in_a_shard_without_writes()
    {
        var origin = new Origin { Receipt = ByteString.CopyFromUtf8("kpay") };
        _shard.Commit("$transaction/kpay", new Outcome { Origin = origin, Reply = new CallReply { Json = Key }, Deleted = true });

        while (_shard.Machine.NextDue != LogTime.Never)
        {
            _shard.Wait(_shard.Machine.NextDue.UnixMilliseconds - _shard.Now);
        }

        Assert.False(_shard.Machine.Tables.Scan(EntityTable.Receipts).MoveNext());
        Assert.InRange(TimeSpan.FromMilliseconds(_shard.Now - TestShard.Start).TotalHours, 24, 37);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_call_is_attempted_between_the_steps_of_an_erasure_that_cancels_it(bool isErasedAgain)
    {
        var call = new Send { Destination = "cards", Message = new Message { Name = "Pay" } };
        _shard.Commit(Person, new Outcome { Sends = { Enumerable.Repeat(call, 1000) } });

        _shard.Commit(Person, new Outcome { Deleted = true, Erases = true, CancelsCalls = true });
        if (isErasedAgain)
        {
            // A plain erasure does not take the cancellation back.
            Erase();
        }

        Assert.Empty(_shard.Plan());
    }

    private void Erase() => _shard.Commit(Person, new Outcome { Deleted = true, Erases = true });
}
