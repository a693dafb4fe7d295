using System.Text;
using ActorPhysics.Akka.Effects;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests;

/// <summary>What state machines want done in the outside world leaves the cluster through an actor.</summary>
[Trait("Seed", "5.5")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OutboxSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task An_actor_named_in_the_settings_is_asked_and_what_it_refuses_waits_for_a_person()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            1, """actorphysics.effects.destinations = [ { name = bank, actor = /user/bank } ]""" + "\n" + Settings);
        using var kit = new TestKit(cluster[1]);
        cluster[1].ActorOf(Props.Create(() => new Bank(kit.TestActor)), "bank");
        GroupOutbox outbox = await ActorPhysics.Get(cluster[1]).OutboxAsync("payouts");

        await PayAsync(cluster[1], "nobody 1");
        Assert.Equal("nobody 1", await kit.ExpectMsgAsync<string>(Patience));
        await kit.AwaitAssertAsync(async () => Assert.Equal((0L, 1L), await CountsAsync(outbox)), Patience);
        DeadEffect dead = Assert.Single((await outbox.ReadAsync()).Dead);
        Assert.Contains("no such account", dead.Reason, StringComparison.Ordinal);

        Assert.Equal(1, await outbox.RequeueAsync([dead.Effect.Id]));
        Assert.Equal("nobody 1", await kit.ExpectMsgAsync<string>(Patience));
        await kit.AwaitAssertAsync(async () => Assert.Equal((0L, 0L), await CountsAsync(outbox)), Patience);
    }

    private static string Settings => """
        actorphysics {
          groups = [ { id = 1, name = payouts, machine = payouts, members = [1] } ]
          effects { min-backoff = 5 ms, max-backoff = 20 ms, max-attempts = 3 }
        }
        """;

    private static async Task<(long Pending, long Dead)> CountsAsync(GroupOutbox outbox) =>
        await outbox.ReadAsync() is { } page ? (page.PendingCount, page.DeadCount) : default;

    private static async Task<OperationReply> PayAsync(ActorSystem system, string payout)
    {
        IActorRef group = await ActorPhysics.Get(system).GroupAsync("payouts");
        return await group.Ask<OperationReply>(new StrongWrite(Encoding.UTF8.GetBytes($"\"{payout}\""), Patience), Patience * 2);
    }

    /// <summary>Refuses a payout the first time.</summary>
    private sealed class Bank : ReceiveActor
    {
        private int _asked;

        public Bank(IActorRef witness) => Receive<DeliverEffect>(message =>
        {
            witness.Tell(Encoding.UTF8.GetString(message.Delivery.Effect.Payload.Span));
            Sender.Tell(_asked++ == 0 ? DeliveryResult.Refused("no such account") : DeliveryResult.Delivered);
        });
    }
}
