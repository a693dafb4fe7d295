using System.Text.Json;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Receivers;
using Akka.Actor;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Samples.Banking.Tests;

/// <summary>A node has sent a payout from its outbox.</summary>
internal sealed record PayoutSent(int Node, EffectDelivery Delivery);

/// <summary>The payment service's database, behind a network that holds every payout until the spec lets it through.</summary>
/// <param name="observer">Is told of each <see cref="PayoutSent"/>.</param>
internal sealed class TestPayments(IActorRef observer) : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("bank-payments-");
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private string Database => Path.Combine(_folder.FullName, "payments.db");

    private SqliteReceiptStore Store => field ??= new SqliteReceiptStore(Database);

    public Task PrepareAsync() => PaymentService.PrepareAsync(Store);

    /// <summary>The nodes deliver their payouts here.</summary>
    public async Task<DeliveryResult> SendAsync(PayoutSent payout, CancellationToken cancellation)
    {
        observer.Tell(payout);
        await _released.Task.WaitAsync(cancellation);
        return await ReceiveAsync(payout, cancellation);
    }

    /// <summary>Lets one payout arrive. Its node does not hear the answer.</summary>
    public Task<DeliveryResult> ReceiveAsync(PayoutSent payout, CancellationToken cancellation = default) =>
        new DatabaseEffectDeliverer(new FencedReceiver(Store, new ReceiverOptions()), "bank", PayAsync).DeliverAsync(payout.Delivery, cancellation);

    /// <summary>Lets all payouts and their answers through from now on.</summary>
    public void Release() => _released.SetResult();

    public Task<List<Payout>> ReadPaidAsync() => PaymentService.ReadAsync(Database);

    public void Dispose()
    {
        Store.Dispose();
        SqliteConnection.ClearAllPools();
        _folder.Delete(recursive: true);
    }

    private static async Task<EffectAnswer> PayAsync(EffectDelivery delivery, IReceiptTransaction transaction, CancellationToken cancellation)
    {
        await PaymentService.RecordAsync(JsonSerializer.Deserialize<Payout>(delivery.Effect.Payload.Span)!, transaction, cancellation);
        return EffectAnswer.Done;
    }
}
