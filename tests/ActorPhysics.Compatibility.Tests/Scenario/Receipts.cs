using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Receivers;

namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <summary>A receiver on SQLite, and the effect that it stored a receipt for.</summary>
internal static class Receipts
{
    public static IncomingEffect Payout { get; } = new("shop", "payout-1", TokenOf(epoch: 5), new LogTime(1_700_000_000_000), "pay 12"u8.ToArray());

    public static EffectAnswer Answer { get; } = new(201, "text/plain", "paid"u8.ToArray());

    public static FencingToken TokenOf(ulong epoch) => new(new GroupId(1), new ConfigEpoch(1), new LeaderEpoch(epoch));

    public static async Task<Receipt> ReceiveAsync(string folder, IncomingEffect effect, EffectAnswer answer)
    {
        using var store = new SqliteReceiptStore(Path.Combine(folder, "receipts.db"));
        await store.PrepareAsync(CancellationToken.None);
        var receiver = new FencedReceiver(store, new ReceiverOptions { RequireCertificate = false });
        return await receiver.ReceiveAsync(effect, (_, _) => Task.FromResult(answer), CancellationToken.None);
    }
}
