using System.Collections.Concurrent;
using System.Data.Common;
using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Akka.Effects;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Receivers;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests;

/// <summary>What state machines want done in the outside world leaves the cluster, whoever leads.</summary>
[Trait("Seed", "5.5")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OutboxSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    [Trait("Pitfall", "52")]
    public async Task A_payout_whose_leaders_system_dies_between_delivery_and_completion_is_made_once()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-receiver-");
        try
        {
            await using var bank = await PaidBank.OpenAsync(Path.Combine(folder.FullName, "bank.db"));
            await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
                3, $"{SettingsOf("1, 2, 3")}\nactorphysics.{SteadyLeader.Settings}", (node, effects) => effects.Add("bank", bank.DelivererOf(node)));
            OperationReply ordered = await PayAsync(cluster[1], "anna 500");
            Assert.True(ordered.IsDone, ordered.Detail);

            // The money is paid, and nobody has told the group so.
            await cluster.KillAsync(await bank.FirstPaid.WaitAsync(Patience));

            int client = cluster.Running.First();
            GroupOutbox outbox = await ActorPhysics.Get(cluster[client]).OutboxAsync("payouts");
            using var kit = new TestKit(cluster[client]);
            await kit.AwaitAssertAsync(async () => Assert.Equal((0L, 0L), await CountsAsync(outbox)), Patience);
            Assert.Equal(["anna 500"], await bank.PaidAsync());
            Assert.Equal(2, bank.Attempts.Select(attempt => attempt.Node).Distinct().Count());
            Assert.Single(bank.Attempts.Select(attempt => attempt.Key).Distinct());
        }
        finally
        {
            Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task An_actor_named_in_the_settings_is_asked_and_what_it_refuses_waits_for_a_person()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            1, """actorphysics.effects.destinations = [ { name = bank, actor = /user/bank } ]""" + "\n" + SettingsOf("1"));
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

    private static string SettingsOf(string members) => $$"""
        actorphysics {
          groups = [ { id = 1, name = payouts, machine = payouts, members = [{{members}}] } ]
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

    /// <summary>A bank with a database of its own. Whoever makes the first payment there never hears that it was made.</summary>
    private sealed class PaidBank(FencedReceiver receiver, SqliteReceiptStore store) : IAsyncDisposable
    {
        private readonly TaskCompletionSource<int> _firstPaid = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentQueue<(int Node, string Key)> Attempts { get; } = new();

        /// <summary>The node that had it made.</summary>
        public Task<int> FirstPaid => _firstPaid.Task;

        public static async Task<PaidBank> OpenAsync(string path)
        {
            var store = new SqliteReceiptStore(path);
            await store.PrepareAsync(default);
            await using IReceiptTransaction transaction = await store.BeginAsync("", "", default);
            await RunAsync(transaction, "CREATE TABLE paid (what TEXT NOT NULL)").DisposeAsync();
            await transaction.CommitAsync(default);
            return new PaidBank(new FencedReceiver(store, new ReceiverOptions()), store);
        }

        public IEffectDeliverer DelivererOf(int node) => new Deliverer(this, node);

        public async Task<string[]> PaidAsync()
        {
            await using IReceiptTransaction transaction = await store.BeginAsync("", "look", default);
            await using DbDataReader rows = RunAsync(transaction, "SELECT what FROM paid");
            var paid = new List<string>();
            while (await rows.ReadAsync())
            {
                paid.Add(rows.GetString(0));
            }

            return [.. paid];
        }

        public ValueTask DisposeAsync()
        {
            _firstPaid.TrySetCanceled();
            return ValueTask.CompletedTask;
        }

        private static DbDataReader RunAsync(IReceiptTransaction transaction, string sql, string? what = null)
        {
            DbCommand command = transaction.Connection.CreateCommand();
            command.Transaction = transaction.Transaction;
            command.CommandText = sql;
            if (what is not null)
            {
                DbParameter parameter = command.CreateParameter();
                (parameter.ParameterName, parameter.Value) = ("@what", what);
                command.Parameters.Add(parameter);
            }

            return command.ExecuteReader();
        }

        private sealed class Deliverer(PaidBank bank, int node) : IEffectDeliverer
        {
            private readonly DatabaseEffectDeliverer _inner = new(bank.Receiver, "specs", async (delivery, transaction, _) =>
            {
                await RunAsync(transaction, "INSERT INTO paid VALUES (@what)", Encoding.UTF8.GetString(delivery.Effect.Payload.Span)).DisposeAsync();
                return EffectAnswer.Done;
            });

            public async Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation)
            {
                DeliveryResult result = await _inner.DeliverAsync(delivery, cancellation);
                bank.Attempts.Enqueue((node, delivery.IdempotencyKey.ToString()));
                if (bank._firstPaid.TrySetResult(node))
                {
                    // The answer is on its way for as long as this system lives.
                    await Task.Delay(Timeout.InfiniteTimeSpan, cancellation);
                }

                return result;
            }
        }

        private FencedReceiver Receiver => receiver;
    }
}
