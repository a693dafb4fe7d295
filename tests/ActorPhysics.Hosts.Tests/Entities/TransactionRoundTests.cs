using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TransactionRoundTests
{
    [Fact]
    public async Task A_round_takes_only_what_began_from_its_present_state()
    {
        await using HostCluster cluster = await EntityCluster.New(Host.Standalone, nodes: 1).StartAsync();
        var round = new TransactionRound(cluster.EntitiesOf(1).Caller, insists: false);

        Assert.True(round.TryAccept(Change(version: 5, "first", "second")));
        Assert.False(round.TryAccept(Change(version: 5, "first", "third")));
        Assert.False(round.TryAccept(Change(version: 7, "second", "third")));
        Assert.True(round.TryAccept(Change(version: 5, "second", "third")));
    }

    private static Offer Change(ulong version, string before, string after)
    {
        var copy = new EntityCopy(ByteString.CopyFromUtf8("purse/a"));
        copy.Begin(new EntityRow { Version = version }, new StoredState(ByteString.CopyFromUtf8(before)));
        copy.State = new StoredState(ByteString.CopyFromUtf8(after));
        var outcome = new Outcome { State = copy.State.Bytes };
        copy.Commit = new Commit { ExpectedVersion = version, Outcomes = { outcome } };
        return new Offer([copy], Receipt: null, Queries: null);
    }
}
