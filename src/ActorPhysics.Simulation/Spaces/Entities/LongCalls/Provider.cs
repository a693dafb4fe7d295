using ActorPhysics.Actors.Ports;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces.Entities.LongCalls;

/// <summary>Another system, as one process reaches it. It bills every attempt, and stops work when its caller hangs up.</summary>
internal sealed class Provider(SpaceRun run, NodeProcess process, BookingJudge books, SeededRandom random) : IEffectCarrier
{
    public const string Once = "once";
    public const string Logged = "logged";
    public const string Limited = "limited";

    private static readonly TimeSpan UsualDuration = TimeSpan.FromMilliseconds(400);

    public static string[] Destinations => [Once, Logged, Limited];

    private EffectDeliverers Functions =>
        field ??= Destinations.Aggregate(new EffectDeliverers(), (effects, name) => effects.AddService<Purchase, int>(name, ServeAsync));

    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended) => _ = CarryAsync(delivery, ended);

    private static async Task SaveCheckpointAsync(Booking booking, CallAttempt call)
    {
        Task saving = call.SaveCheckpointAsync(booking.Number);
        await saving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        booking.HasCheckpoint = saving.IsCompletedSuccessfully;
    }

    private async Task CarryAsync(EffectDelivery delivery, Action<DeliveryResult> ended)
    {
        using var timeout = new CancellationTokenSource(delivery.Timeout!.Value, process.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, delivery.Call!.Aborted);
        Functions.TryGet(delivery.Effect.Destination, out IEffectDeliverer? function);
        DeliveryResult result;
        try
        {
            result = await function!.DeliverAsync(delivery, limit.Token).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is IOException or OperationCanceledException)
        {
            result = DeliveryResult.Thrown(fault);
        }

        After(TimeSpan.Zero, () => ended(result));
    }

    private async Task<int> ServeAsync(Purchase purchase, CallAttempt call)
    {
        call.Cancellation.ThrowIfCancellationRequested();
        var booking = new Booking(books.Count + 1, purchase, call.IdempotencyKey, process, run.Events.Now, DrawFate(purchase));
        books.Begin(booking, call.ReadCheckpoint<int>());
        _ = random.OneIn(3) ? SaveCheckpointAsync(booking, call) : null;

        var hungUp = new TaskCompletionSource<bool>();
        _ = call.Cancellation.Register(() => hungUp.TrySetResult(true));
        if (booking.Fate != BookingFate.Hangs)
        {
            // Only heartbeats keep the long ones alive.
            bool isLong = run.MayBegin && random.OneIn(4);
            After(isLong ? books.MaxSilence * 1.4 : random.Exponential(UsualDuration), () => hungUp.TrySetResult(false));
        }

        books.End(booking, await hungUp.Task.ConfigureAwait(false));
        return booking switch
        {
            { HasHungUp: true } => throw new OperationCanceledException(call.Cancellation),
            { Fate: BookingFate.Failed } => throw new IOException("the answer was lost"),
            { Fate: BookingFate.TurnedAway } => throw new RetryLaterException(UsualDuration, "busy"),
            { Fate: BookingFate.Refused } => throw new RefusedException("declined"),
            _ => booking.Number,
        };
    }

    private BookingFate DrawFate(Purchase purchase) => random.Below(40) switch
    {
        0 when run.MayBegin => BookingFate.Hangs,
        < 5 => BookingFate.Failed,
        < 8 => BookingFate.TurnedAway,
        < 11 when !books.Of(purchase.Id).Exists(earlier => earlier.IsCarriedOut) => BookingFate.Refused,
        _ => BookingFate.Done,
    };

    private void After(TimeSpan delay, Action work)
    {
        run.Events.RequireOwnThread();
        run.After(delay, () => process.Act(work));
    }
}
