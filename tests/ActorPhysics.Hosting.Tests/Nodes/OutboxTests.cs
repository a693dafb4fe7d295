using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>Effects leave real nodes, whoever of them leads.</summary>
[Trait("Seed", "5.5")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OutboxTests
{
    private const string Settings = """
        group-defaults { machine = payouts }
        effects { min-backoff = 5 ms, max-backoff = 20 ms, max-attempts = 3 }

        """;

    private readonly ConcurrentDictionary<string, int> _taken = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<EffectDelivery> _deliveries = new();

    [Fact]
    [Trait("Pitfall", "52")]
    public async Task Every_effect_reaches_its_receiver_though_the_leader_dies_and_each_delivery_proves_itself()
    {
        var held = new TaskCompletionSource();
        await using TestCluster cluster = await StartAsync(async delivery =>
        {
            // Half of them take effect although nobody hears of it.
            if (delivery.Attempt == 1 && delivery.Effect.Id.Origin.Index.Value % 2 == 0)
            {
                Take(delivery);
                await held.Task;
                return DeliveryResult.Failed("the answer was lost");
            }

            Take(delivery);
            return DeliveryResult.Delivered;
        });
        ActorPhysicsClient client = await cluster.ConnectAsync();
        for (int i = 0; i < 20; i++)
        {
            await client.WriteAsync(TestCluster.FirstGroup, Encoding.UTF8.GetBytes($"\"pay {i}\""));
        }

        await cluster.KillAsync(await cluster.LeaderAsync());
        held.SetResult();
        await client.WriteAsync(TestCluster.FirstGroup, "\"pay 20\""u8.ToArray());
        var outbox = new OutboxClient(client, TestCluster.FirstGroup);
        await TestCluster.UntilAsync(async () => (await outbox.ReadAsync()) is { PendingCount: 0, DeadCount: 0 });

        Assert.Equal(21, _taken.Count);
        Assert.All(_deliveries, delivery => Assert.True(delivery.Certificate.Verify(delivery.Configuration)));
        Assert.All(_deliveries.GroupBy(delivery => delivery.IdempotencyKey), same => Assert.Single(same.Select(delivery => Encoding.UTF8.GetString(delivery.Effect.Payload.Span)).Distinct()));
        Assert.True(_deliveries.Select(delivery => delivery.Token.Epoch).Distinct().Count() >= 2);
    }

    [Fact]
    public async Task What_is_given_up_is_listed_with_its_reason_and_delivered_when_a_person_says_so()
    {
        bool isOpen = false;
        await using TestCluster cluster = await StartAsync(delivery =>
        {
            if (!Volatile.Read(ref isOpen))
            {
                throw new InvalidOperationException("the bank is closed");
            }

            Take(delivery);
            return Task.FromResult(DeliveryResult.Delivered);
        }, nodes: 1);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteAsync(TestCluster.FirstGroup, "\"pay\""u8.ToArray());
        var outbox = new OutboxClient(client, TestCluster.FirstGroup);
        OutboxPage? page = null;
        await TestCluster.UntilAsync(async () => (page = await outbox.ReadAsync()).DeadCount == 1);
        DeadEffect dead = Assert.Single(page!.Dead);
        Assert.Equal(3U, dead.Attempts);
        Assert.Contains("the bank is closed", dead.Reason, StringComparison.Ordinal);

        Volatile.Write(ref isOpen, true);
        Assert.Equal(1, await outbox.RequeueAsync([dead.Effect.Id]));
        Assert.Equal(0, await outbox.RequeueAsync([dead.Effect.Id]));
        await TestCluster.UntilAsync(async () => (await outbox.ReadAsync()) is { PendingCount: 0, DeadCount: 0 });
        Assert.Single(_taken);
    }

    [Fact]
    public async Task A_reason_that_no_command_can_hold_keeps_no_effect_from_ending()
    {
        await using TestCluster cluster = await StartAsync(_ => Task.FromResult(DeliveryResult.Refused(new string('x', 2 * 1024 * 1024))), nodes: 1);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteAsync(TestCluster.FirstGroup, "\"pay\""u8.ToArray());
        var outbox = new OutboxClient(client, TestCluster.FirstGroup);
        await TestCluster.UntilAsync(async () => (await outbox.ReadAsync()) is { PendingCount: 0, DeadCount: 1 });
    }

    [Fact]
    public async Task What_all_groups_owe_is_told_at_once()
    {
        await using TestCluster cluster = await StartAsync(_ => Task.FromResult(DeliveryResult.Refused("no such account")), nodes: 1, "groups = [ { id = 1, name = main }, { id = 2, name = other } ]");
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteAsync(new GroupId(1), "\"pay\""u8.ToArray());
        await client.WriteAsync(new GroupId(2), "\"pay\""u8.ToArray());
        ImmutableSortedDictionary<GroupId, OutboxPage>? pages = null;
        await TestCluster.UntilAsync(async () => (pages = await OutboxClient.ReadAllAsync(client)).Values.All(page => page.DeadCount == 1));
        Assert.Equal([new GroupId(1), new GroupId(2)], pages!.Keys);
    }

    [Fact]
    public async Task Listing_and_requeueing_wait_for_a_leader_until_the_request_times_out()
    {
        await using TestCluster cluster = await StartAsync(_ => Task.FromResult(DeliveryResult.Refused("no such account")));
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteAsync(TestCluster.FirstGroup, "\"pay\""u8.ToArray());
        var outbox = new OutboxClient(client, TestCluster.FirstGroup);
        OutboxPage? page = null;
        await TestCluster.UntilAsync(async () => (page = await outbox.ReadAsync()).DeadCount == 1);

        // After its restart, the one node that is left knows of no leader.
        await Task.WhenAll(cluster.Running.ToArray().Select(cluster.KillAsync));
        await cluster.StartAsync(1);
        await TestCluster.UntilAsync(async () => await cluster.FindGroupAsync(1) is { Configuration: not null });
        ActorPhysicsClient patient = await cluster.ConnectAsync(1);
        Task<ImmutableSortedDictionary<GroupId, OutboxPage>> listed = OutboxClient.ReadAllAsync(patient);
        Task<int> requeued = new OutboxClient(patient, TestCluster.FirstGroup).RequeueAsync([page!.Dead[0].Effect.Id]);

        await using ActorPhysicsClient hasty = await ActorPhysicsClient.ConnectAsync(new ClientOptions
        {
            Nodes = [new NodeAddress("127.0.0.1", cluster.PortOf(1))],
            RequestTimeout = TimeSpan.FromSeconds(1),
            ConnectTimeout = SteadyLeader.ConnectTimeout,
        });
        RequestRefusedException refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => OutboxClient.ReadAllAsync(hasty));
        Assert.Equal(ResponseOutcome.Unavailable, refusal.Outcome);

        await Task.WhenAll(cluster.StartAsync(2), cluster.StartAsync(3));
        Assert.Equal([TestCluster.FirstGroup], (await listed).Keys);
        Assert.Equal(1, await requeued);
    }

    private Task<TestCluster> StartAsync(Func<EffectDelivery, Task<DeliveryResult>> deliver, int nodes = 3, string settings = "") => new TestCluster(
        nodes, Settings + settings, _ => StateMachineRegistry.WithBuiltIns().Add("payouts", () => new Payouts()))
    {
        Effects = new EffectDeliverers().Add("bank", (delivery, _) => deliver(delivery)),
    }.StartAsync();

    private void Take(EffectDelivery delivery)
    {
        _deliveries.Enqueue(delivery);
        _taken.AddOrUpdate(Encoding.UTF8.GetString(delivery.Effect.Payload.Span), 1, (_, times) => times + 1);
    }

    internal sealed class Payouts : StateMachine<string, int>
    {
        private int _count;

        public override int Apply(in ApplyContext context, string command)
        {
            context.Emit("bank", "", Encoding.UTF8.GetBytes(command));
            return ++_count;
        }

        public override IStateCapture Capture() => StateCapture.Json(_count);

        public override void Restore(Stream snapshot) => _count = StateCapture.ReadJson<int>(snapshot);
    }
}
