using ActorPhysics.Akka;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Google.Protobuf;

namespace ActorPhysics.Hosts.Tests.Entities;

[Collection(nameof(SharedClusters))]
public sealed class CallCertificateTests(SharedClusters clusters)
{
    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_change_gets_the_commit_certificate_of_its_entry_on_every_node_and_in_a_front_end(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        EntityClient[] callers = [.. Enumerable.Range(1, 3).Select(cluster.EntitiesOf), EntityClient.Remote(await cluster.ConnectAsync())];
        Reply<long> last = default;

        foreach (EntityClient entities in callers)
        {
            EntityRef wallet = entities.Get("wallet", "certified");
            Reply<long> added = await UndisturbedAsync(() => wallet.AskWithCertificateAsync(new Add(1)));
            Reply<string> large = await UndisturbedAsync(() => wallet.AskWithCertificateAsync(new Fill(1, 200_000), $"{Guid.NewGuid()}"));

            await AssertCommitAsync(entities, added);
            await AssertCommitAsync(entities, large);
            Assert.True(added.Result > last.Result && added.Coordinate.Index > last.Coordinate.Index);
            Assert.Equal(200_000, large.Result.Length);
            last = added;
        }
    }

    [Theory]
    [BothHosts]
    public async Task A_read_and_a_repeat_get_a_read_certificate_that_covers_the_change(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        EntityRef wallet = entities.Get<Wallet>("certified-again");
        Reply<long> first = await wallet.AskWithCertificateAsync(new Add(5), "once");

        Reply<long> repeat = await wallet.AskWithCertificateAsync(new Add(5), "once");
        Reply<long> read = await UndisturbedAsync(() => wallet.AskWithCertificateAsync(new Add(0)), ConsistencyLevel.StrongRead);

        foreach (Reply<long> reply in (Reply<long>[])[repeat, read])
        {
            await AssertReadAsync(entities, reply);
            Assert.Equal((5, first.Frontier.Group), (reply.Result, reply.Frontier.Group));
            Assert.True(reply.Frontier.Index >= first.Coordinate.Index);
        }
    }

    [Theory]
    [BothHosts]
    public async Task A_call_that_takes_a_unique_value_gets_a_read_certificate_and_a_refusal_gets_none(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);

        await AssertReadAsync(entities, await entities.Get<Website>("first").AskWithCertificateAsync(new Note("shop.example")));

        await Assert.ThrowsAnyAsync<RefusedException>(() => entities.Get<Website>("second").AskWithCertificateAsync(new Note("shop.example")));
    }

    [Fact]
    public async Task A_call_in_a_transaction_cannot_ask_for_a_certificate()
    {
        EntityClient entities = await clusters.EntitiesAsync(Host.Standalone);

        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            entities.TransactAsync(transaction => transaction.Get<Wallet>("uncertified").AskWithCertificateAsync(new Add(1))));

        Assert.Null(await entities.States<WalletState>().GetAsync("uncertified"));
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    public async Task A_later_read_vouches_only_for_a_stored_outcome_and_its_failure_hides_no_result(bool isRecorded, bool fails, bool isProven)
    {
        EntityClient entities = await clusters.EntitiesAsync(Host.Standalone);
        var certificate = new CallCertificate(entities.Caller, ByteString.CopyFromUtf8("wallet/any"), Eventually.Patience);
        certificate.Take(response: default, new CallReply { IsRecorded = isRecorded });

        Reply<int> reply = await certificate.AttachToAsync(7, new CancellationToken(fails));

        Assert.Equal((7, isProven), (reply.Result, !reply.EncodedProof.IsEmpty));
    }

    [Fact]
    public async Task A_certificate_comes_through_the_shard_region_of_every_member()
    {
        HostCluster cluster = await clusters.OfAsync(Host.Akka);
        IActorRef[] regions = await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.SystemOf).Select(StartRegionAsync));
        await AskAsync(regions[0], new CertifiedRequest(new IdempotentRequest("once", new Add(5))));

        foreach (IActorRef region in regions)
        {
            Reply<object?> noted = await UndisturbedAsync(() => AskAsync(region, new CertifiedRequest(new Note("hello"))));
            Reply<object?> repeat = await AskAsync(region, new IdempotentRequest("once", new CertifiedRequest(new Add(5))));

            await AssertCommitAsync(cluster.EntitiesOf(1), noted);
            await AssertReadAsync(cluster.EntitiesOf(1), repeat);
            Assert.Null(noted.Result);
            Assert.Equal(5L, repeat.Result);
        }

        static Task<IActorRef> StartRegionAsync(ActorSystem system) => ClusterSharding.Get(system).StartAsync(
            "certified",
            system.GetActorPhysics().EntityProps<Wallet>,
            ClusterShardingSettings.Create(system),
            HashCodeMessageExtractor.Create(10, _ => null));

        static async Task<Reply<object?>> AskAsync(IActorRef region, object request) =>
            (await region.Ask<CertifiedReply>(new ShardingEnvelope("certified-sharded", request), Eventually.Patience)).Reply;
    }

    /// <summary>An election or a stall makes the client send a call again, which may then get the other kind of certificate.</summary>
    private static async Task<Reply<T>> UndisturbedAsync<T>(Func<Task<Reply<T>>> call, ConsistencyLevel level = ConsistencyLevel.StrongWrite)
    {
        Reply<T> reply = await call();
        for (int left = 20; left > 0 && reply.Level != level; left--)
        {
            Assert.False(reply.EncodedProof.IsEmpty);
            reply = await call();
        }

        return reply;
    }

    private static async Task AssertCommitAsync<T>(EntityClient entities, Reply<T> reply)
    {
        GroupConfiguration configuration = Assert.IsType<GroupConfiguration>(await entities.ReadConfigurationAsync(reply.Frontier));
        Assert.IsType<CommitCertificate>(reply.TryProve(configuration));
        Assert.True(reply.ProvesItsCommit(configuration));
    }

    private static async Task AssertReadAsync<T>(EntityClient entities, Reply<T> reply)
    {
        GroupConfiguration configuration = Assert.IsType<GroupConfiguration>(await entities.ReadConfigurationAsync(reply.Frontier));
        Assert.IsType<ReadCertificate>(reply.TryProve(configuration));
        Assert.Equal(default, reply.Coordinate);
    }

    [OrderedIndex(nameof(Domain), IsUnique = true)]
    public sealed class WebsiteState
    {
        public string? Domain { get; set; }
    }

    public sealed class Website : Entity<WebsiteState>
    {
        public void Handle(Note note) => State.Domain = note.Text;
    }
}
