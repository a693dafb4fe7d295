using System.Text;
using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LevelTests
{
    private static readonly GroupId Main = new(1);

    [Theory]
    [BothHosts]
    public async Task Each_level_keeps_its_promise_with_and_without_a_quorum(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host).StartAsync();
        await ReadsEveryLevelAtEveryNodeAsync(cluster);
        await FollowsASplitAsync(cluster);
        await SurvivesTheLossOfTheQuorumAsync(cluster);
    }

    [Fact]
    public async Task A_token_of_another_cluster_is_refused_and_changes_nothing()
    {
        await using HostCluster first = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        await using HostCluster namesake = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        CausalToken token = (await InSession(await first.ConnectAsync(), CausalToken.Empty).PutAsync("k", "theirs"u8.ToArray())).Token!;
        ActorPhysicsClient client = await namesake.ConnectAsync();
        await new KvClient(client, Main).PutAsync("k", "ours"u8.ToArray());

        foreach (CausalToken foreign in new[] { token, CausalToken.OfVector(new ClusterId(7), default, []) })
        {
            KvClient kv = InSession(client, foreign);
            Func<Task>[] calls = [() => kv.GetAsync("k", ReadLevel.Causal).AsTask(), () => kv.DeleteAsync("k").AsTask(), () => kv.PutWeakAsync("k", default)];
            foreach (Func<Task> call in calls)
            {
                Assert.Contains("another cluster", (await Assert.ThrowsAnyAsync<RequestException>(call)).Message, StringComparison.Ordinal);
            }
        }

        Assert.Equal("ours", TextOf(await new KvClient(client, Main).GetAsync("k")));
        RequestRefusedException unknown = await Assert.ThrowsAsync<RequestRefusedException>(() => client.ReadAsync(Main, default, new ReadLevel((ConsistencyLevel)99)).AsTask());
        Assert.Contains("level 99 is unknown", unknown.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.ReadAsync(Main, default, ReadLevel.Causal).AsTask());
        await Assert.ThrowsAsync<RequestRefusedException>(() => client.WriteWeakAsync(new GroupId(2), default));
    }

    [Fact]
    public async Task The_queue_of_weak_writes_is_bounded_and_lost_with_its_node()
    {
        await using var cluster = new HostCluster(Host.Standalone);
        await cluster.StartAsync(1);
        var kv = new KvClient(await cluster.ConnectAsync(1), Main);
        List<WeakWriteTicket> tickets = [];

        await Assert.ThrowsAsync<OverloadedException>(async () =>
        {
            while (tickets.Count <= 2048)
            {
                tickets.Add((await kv.PutWeakAsync("k", default)).Result.Ticket);
            }
        });
        await cluster.KillAsync(1);
        await cluster.StartAsync(1);

        // A request that the client repeats takes a place for a while.
        Assert.InRange(tickets.Count, 1000, 1024);
        Assert.Equal(WeakWriteFate.Unknown, (await (await cluster.ConnectAsync(1)).FateAsync(tickets[0])).Result.Fate);
    }

    private static async Task ReadsEveryLevelAtEveryNodeAsync(HostCluster cluster)
    {
        ActorPhysicsClient writer = await cluster.ConnectAsync();
        for (int node = 1; node <= 3; node++)
        {
            ActorPhysicsClient reader = await cluster.ConnectAsync(node);
            foreach (ReadLevel level in new[] { ReadLevel.Causal, ReadLevel.Quorum, ReadLevel.Within(TimeSpan.FromHours(1)), ReadLevel.WithinEntries(5) })
            {
                Reply<KvResult> written = await InSession(writer, CausalToken.Empty).PutAsync("k", Encoding.UTF8.GetBytes($"{node} {level}"));
                Reply<KvResult> read = await WhenFreshAsync(level == ReadLevel.Quorum ? new KvClient(reader, Main) : InSession(reader, written.Token!), level);

                GroupConfiguration configuration = (await writer.StatusAsync()).SelectMany(report => report.Status?.Groups ?? [])
                    .First(group => group.Group == Main && group.Configuration is not null).Configuration!;
                Assert.Equal(($"{node} {level}", level.Level), (TextOf(read), read.Level));
                Assert.True(read.Frontier >= written.Coordinate);
                Assert.NotNull(read.TryProve(configuration));
                Assert.Equal(level.Level == ConsistencyLevel.BoundedStaleness, read.ProofAge is not null);
            }
        }
    }

    private static async Task FollowsASplitAsync(HostCluster cluster)
    {
        string file = Path.Combine(cluster.Folder, "session");
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "names", "--ordered");
        var session = new CausalSession();
        await using ActorPhysicsClient client = (await cluster.ConnectAsync()).WithSession(session);
        var space = new KvSpaceClient(client, "names");
        await space.PutAsync("x", "before"u8.ToArray());
        await cluster.SucceedsAsync("split", "names", "1", "--at", "m");
        await cluster.SucceedsAsync("put", "x", "-v", "--space", "names", "--level", "causal", "--session", file);

        session.Merge(CausalToken.Parse((await File.ReadAllTextAsync(file)).Trim()));
        Assert.Equal("-v", TextOf(await space.GetAsync("x", ReadLevel.Causal)));
        Assert.Single((await space.RangeAsync(level: ReadLevel.Quorum)).Items);
        var listed = await cluster.RunAsync("list", "--space", "names", "--level", "quorum", "--verbose");
        Assert.Equal("x", listed.Output.Trim());
        Assert.Equal(2, listed.Errors.Split('\n').Count(line => line.StartsWith($"level {ReadLevel.Quorum.Level}, frontier ", StringComparison.Ordinal)));

        // A transaction is acknowledged before its locks are released.
        TransactionStep[] steps = [Put("a"), Put("x")];
        await HostCluster.UntilAsync(async () => (await client.Transactions.ExecuteAsync(steps)).IsCommitted);
        Assert.Equal(("both", "both"), (TextOf(await space.GetAsync("x", ReadLevel.Causal)), TextOf(await space.GetAsync("a", ReadLevel.Quorum))));

        static TransactionStep Put(string key) => TransactionStep.Do("names", Encoding.UTF8.GetBytes(key), KvCommands.Put(key, "both"u8));
    }

    private static async Task SurvivesTheLossOfTheQuorumAsync(HostCluster cluster)
    {
        ActorPhysicsClient client = await cluster.ConnectAsync(1);
        KvClient kv = InSession(client, CausalToken.Empty);
        string value = TextOf(await kv.GetAsync("k", ReadLevel.Quorum));
        await Task.WhenAll(cluster.KillAsync(2), cluster.KillAsync(3));

        Assert.Equal(value, TextOf(await kv.GetAsync("k", ReadLevel.Causal)));
        Assert.Equal(value, TextOf(await kv.GetAsync("k", ReadLevel.Within(TimeSpan.FromHours(1)))));
        await Assert.ThrowsAsync<RequestTimedOutException>(() => kv.GetAsync("k", ReadLevel.Quorum, TimeSpan.FromMilliseconds(200)).AsTask());
        RequestRefusedException stale = await Assert.ThrowsAsync<RequestRefusedException>(() => kv.GetAsync("k", ReadLevel.Within(TimeSpan.FromMilliseconds(1))).AsTask());
        Assert.Equal(ResponseOutcome.TooStale, stale.Outcome);
        Assert.Contains($"{stale.ProofAge!.Value.TotalMilliseconds} ms old", stale.Message, StringComparison.Ordinal);

        WeakWriteStatus weak = (await client.WriteWeakAsync(Main, KvCommands.Add("count", 1, atLeast: null))).Result;
        Assert.Equal((WeakWriteFate.Queued, true), (weak.Fate, weak.MayBeLost));
        Assert.Equal(WeakWriteFate.Unknown, (await client.FateAsync(weak.Ticket with { Id = ~weak.Ticket.Id })).Result.Fate);

        await cluster.StartAsync(2);
        ActorPhysicsClient other = await cluster.ConnectAsync(2);
        await HostCluster.UntilAsync(async () => (await other.FateAsync(weak.Ticket)).Result.Fate == WeakWriteFate.Applied);
        Assert.Equal(TextOf(await kv.AddAsync("once", 1)), TextOf(await kv.GetAsync("count", ReadLevel.Quorum)));
        using var fate = JsonDocument.Parse(await cluster.SucceedsAsync("fate", weak.Ticket.ToString(), "--json"));
        Assert.Equal("applied", fate.RootElement.GetProperty("fate").GetString());
    }

    private static async Task<Reply<KvResult>> WhenFreshAsync(KvClient kv, ReadLevel level)
    {
        Reply<KvResult> reply = default;
        await HostCluster.UntilAsync(async () =>
        {
            try
            {
                reply = await kv.GetAsync("k", level);
                return true;
            }
            catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.TooStale)
            {
                return false;
            }
        });
        return reply;
    }

    private static KvClient InSession(ActorPhysicsClient client, CausalToken token) => new(client.WithSession(new CausalSession(CausalToken.Parse(token.ToString()))), Main);

    private static string TextOf(Reply<KvResult> reply) => Encoding.UTF8.GetString(reply.Result.Value!.Value.Span);
}
