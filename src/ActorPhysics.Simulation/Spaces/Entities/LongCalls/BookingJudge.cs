using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Entities.LongCalls;

/// <summary>The provider's books. It judges attempts and answers by them, by what clients have asked for, and by the faults of the world.</summary>
internal sealed class BookingJudge(SpaceRun run, FaultRecord faults, Tally tally)
{
    public const int MaxRunningPerTenant = 2;

    private readonly List<Booking> _bookings = [];

    public int Count => _bookings.Count;

    public TimeSpan MaxSilence { get; } = LongCallPlans.MaxSilenceIn(run.Plan.World);

    public TimeSpan Timeout => MaxSilence * 1.5;

    /// <summary>The purchases and batches that have a deadline, or that a client has tried to cancel.</summary>
    public HashSet<string> MayEndEarly { get; } = new(StringComparer.Ordinal);

    /// <summary>When the cancellation of a purchase was acknowledged.</summary>
    public Dictionary<string, WorldTime> Cancelled { get; } = new(StringComparer.Ordinal);

    public Booking? Running => _bookings.Find(booking => booking.IsRunning);

    /// <summary>Shorter faults excuse nothing, even with the elections that follow them.</summary>
    private TimeSpan Tolerated => MaxSilence / 6;

    public List<Booking> Of(string purchase) => _bookings.FindAll(booking => booking.Purchase.Id == purchase);

    /// <param name="checkpoint">The number of the booking that has saved it; 0 for none.</param>
    public void Begin(Booking booking, int checkpoint)
    {
        Purchase purchase = booking.Purchase;
        List<Booking> earlier = Of(purchase.Id);
        _bookings.Add(booking);
        run.Trace?.Note($"the provider begins {booking}: {booking.Fate}");
        tally.Add("AttemptBooked");
        if (earlier is [.., var last])
        {
            bool hasFailed = last is { HasHungUp: true } or { IsAnswered: true, Fate: BookingFate.Failed or BookingFate.TurnedAway };
            tally.Add("AttemptLost", hasFailed ? 0 : 1);
            Require(purchase.Destination != Provider.Once, $"{booking} is the second attempt of a call that may have one");
            Require(booking.Key == last.Key, $"{booking} has another idempotency key than {last}");
            Require(hasFailed || MayBeLost(last), $"{booking} repeats {last}, which has not failed");
            Require(!Counts(last), $"{booking} runs beside {last}");
            Require(!earlier.Exists(each => each.HasCheckpoint && each.Number > checkpoint), $"{booking} lacks a checkpoint that was stored");
        }

        if (purchase.Destination == Provider.Limited)
        {
            RequireAtMost(MaxRunningPerTenant, "KeyAtLimit", each => each.Destination == Provider.Limited && each.Tenant == purchase.Tenant);
        }

        if (purchase.Batch != "")
        {
            RequireAtMost(purchase.AtOnce, "BatchAtLimit", each => each.Batch == purchase.Batch);
        }
    }

    public void End(Booking booking, bool hasHungUp)
    {
        booking.Ended = run.Events.Now;
        booking.HasHungUp = hasHungUp;
        run.Trace?.Note($"the provider ends {booking}{(hasHungUp ? ", whose caller has hung up" : "")}");
        tally.Add("AttemptCancelled", hasHungUp && IsCutShort(booking.Purchase) ? 1 : 0);
        if (hasHungUp && !IsCutShort(booking.Purchase) && run.Events.Now - booking.Began < Timeout * 0.99)
        {
            tally.Add("AttemptCutOff");
            Require(MayBeCutOff(booking), $"the caller of {booking} has hung up for no reason");
        }

        // In the one world, a shard may have its only copy on the caller's node.
        if (run.Plan.Outage is null && booking.CallerPausedFor == TimeSpan.Zero)
        {
            TimeSpan isolated = run.Events.Now - WorldTime.Max(booking.Began, faults.LastLinked(booking.Caller.Node));
            Require(isolated < MaxSilence, $"{booking} has run on although its node was cut off");
        }

        if (Cancelled.TryGetValue(booking.Purchase.Id, out WorldTime cancelled))
        {
            Require(run.Events.Now - cancelled < MaxSilence * 0.8 || MayBeCutOff(booking), $"{booking} has run on after its cancellation");
        }
    }

    public void Judge(Bill bill)
    {
        List<Booking> bookings = Of(bill.Purchase);
        Require(!bookings.Exists(each => each is { Ended: null, Caller.HasDrainedCalls: true }), $"an orderly stop has cut {bill.Purchase} off");
        if (bill.Booking != 0)
        {
            // The success of a lost attempt is the answer unless a later one succeeds too. Begin has checked that it may have been lost.
            Booking? lastSuccess = bookings.FindLast(each => each is { IsAnswered: true, Fate: BookingFate.Done });
            Require(lastSuccess?.Number == bill.Booking, $"{bill} is not the reply to the last attempt that has succeeded");
            Require(!bookings.Exists(Counts), $"{bill} has come while an attempt still runs");
        }
        else if (!bill.IsInDoubt)
        {
            Require(!bookings.Exists(each => each.IsCarriedOut), $"{bill.Purchase} has failed for certain, but was carried out");
        }
        else if (bookings is [.., { IsAnswered: true, Fate: BookingFate.Done } paid])
        {
            Require(MayBeLost(paid), $"the reply to {paid} was dropped");
        }
    }

    public void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            run.Report(Symptom.WrongResult, "LongCalls", otherwise);
        }
    }

    private bool IsCutShort(Purchase purchase) => MayEndEarly.Contains(purchase.Id) || MayEndEarly.Contains(purchase.Batch);

    /// <summary>A caller that is cut off must hang up in time. One that is paused cannot.</summary>
    private bool Counts(Booking booking) => booking.IsRunning && booking.CallerPausedFor < Tolerated;

    private bool MayBeLost(Booking booking) => booking.Caller is { IsAlive: false, HasDrainedCalls: false } || MayBeCutOff(booking);

    /// <summary>The silence may have begun while the start was logged, and may follow the provider's answer.</summary>
    private bool MayBeCutOff(Booking booking) =>
        faults.ImpairedBetween(booking.Began + -MaxSilence, (booking.Ended ?? run.Events.Now) + MaxSilence) >= Tolerated;

    private void RequireAtMost(int limit, string mark, Func<Purchase, bool> sharesLimit)
    {
        List<Booking> running = _bookings.FindAll(each => Counts(each) && sharesLimit(each.Purchase));
        tally.Add(mark, running.Count == limit ? 1 : 0);
        Require(running.Count <= limit, $"more than {limit} run at once: {string.Join(", ", running)}");
    }
}
