using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests;

/// <summary>Two actor systems that believe to be one node, on one journal database, in a cluster of three: the later one takes part, and the older one in nothing any more.</summary>
[Trait("Pitfall", "67")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TwinSpecs
{
    private const string Settings = """
        actorphysics {
          config { group = 2, report-interval = 200 ms }
          groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] } ]
        }
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Where_the_vote_of_a_follower_is_needed_only_the_later_of_two_can_give_it()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Settings);
        int leader = await cluster.LeaderAsync();
        int[] others = [.. cluster.Running.Where(node => node != leader)];
        (int follower, int witness) = (others[0], others[1]);
        var counter = await PhysicsCluster.CounterAsync(cluster[witness]);
        await counter.ApplyAsync(new Add(1));
        using var kit = new TestKit(cluster[follower]);
        cluster[follower].EventStream.Subscribe(kit.TestActor, typeof(ReplicaEnded));

        ActorSystem twin = await cluster.StartTwinAsync(follower);
        await cluster.KillAsync(leader);

        // Two of three are left. The twin is where no settings say it is, so it must have made itself known.
        (Total total, _) = await counter.ApplyAsync(new Add(10), Patience);
        Assert.Equal(new Total(11, 2), total);
        Assert.Equal(total, (await (await PhysicsCluster.CounterAsync(twin)).QueryAsync(new AskTotal(), patience: Patience)).Result);

        // Now the older one is asked for its vote, and may not have it any more.
        await twin.Terminate();
        ReplicaEnded ended = await kit.FishForMessageAsync<ReplicaEnded>(message => !message.MayReturn && message.Group == PhysicsCluster.Group, Patience);
        Assert.StartsWith("fenced: incarnation 2", ended.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(RequestKind.Read, ConsistencyLevel.StrongRead)]
    [InlineData(RequestKind.Read, ConsistencyLevel.LeaseRead)]
    [InlineData(RequestKind.ReadOutbox, ConsistencyLevel.StrongRead)]
    public async Task A_leader_whose_node_was_taken_answers_no_read_though_its_followers_still_follow(RequestKind kind, ConsistencyLevel level)
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Settings);
        await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), Patience);
        byte[] operation = kind == RequestKind.ReadOutbox
            ? OutboxCodec.EncodeQuery(1)
            : ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new ReadOperation { Query = "{}"u8, Level = level });

        // A commit does not imply a lease, which needs a recent heartbeat. A leader that is replaced meanwhile refuses too.
        using var deadline = new CancellationTokenSource(Patience);
        int leader;
        ResponseOutcome before;
        do
        {
            leader = await cluster.LeaderAsync();
            before = await AskAsync(cluster[leader], kind, operation);
        }
        while (before is ResponseOutcome.NoLease or ResponseOutcome.NotLeader or ResponseOutcome.Unavailable && !deadline.IsCancellationRequested);
        Assert.Equal(ResponseOutcome.Ok, before);

        await cluster.StartTwinAsync(leader);

        Assert.NotEqual(ResponseOutcome.Ok, await AskAsync(cluster[leader], kind, operation));
        var counter = await PhysicsCluster.CounterAsync(cluster[cluster.Running.First(node => node != leader)]);
        Assert.Equal(new Total(11, 2), (await counter.ApplyAsync(new Add(10), Patience)).Result);
    }

    /// <summary>Asks the replica of one system, and does not look for another one.</summary>
    private static async Task<ResponseOutcome> AskAsync(ActorSystem system, RequestKind kind, byte[] operation)
    {
        byte[] request = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(
            new ClientRequest { RequestId = new RequestId(1), Group = PhysicsCluster.Group, PatienceMs = 10_000, Kind = kind, Operation = operation });
        NodeResponse answer = await system.ActorSelection($"/user/{PhysicsNode.ActorName}").Ask<NodeResponse>(new NodeRequest(default, PhysicsCluster.Group, request), Patience);
        Assert.True(ClientResponse.TryRead(answer.Response.Span, out ClientResponse response));
        return response.Outcome;
    }
}
