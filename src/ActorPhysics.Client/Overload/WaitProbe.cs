namespace ActorPhysics.Client.Overload;

/// <summary>Times an empty piece of work through one queue, as long as real work goes there. Thread-safe.</summary>
/// <param name="enqueue">Has <see cref="Arrive"/> called in its turn.</param>
internal sealed class WaitProbe(WaitMeter meter, Action<WaitProbe> enqueue)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private bool _isUnderWay;
    private TimeSpan _sentAt;
    private TimeSpan _arrivedAt;
    private TimeSpan _mean;

    /// <summary>A probe behind a long queue counts while it waits, or the signal would come seconds late.</summary>
    public void Poke()
    {
        TimeSpan now = WaitMeter.Now;
        if (now - _sentAt < Period)
        {
            return;
        }

        lock (_gate)
        {
            if (_isUnderWay)
            {
                meter.Note(MeanAt(now));
                return;
            }

            (_isUnderWay, _sentAt) = (true, now);
        }

        enqueue(this);
    }

    public void Arrive()
    {
        lock (_gate)
        {
            TimeSpan now = WaitMeter.Now;
            (_mean, _arrivedAt, _isUnderWay) = (MeanAt(now), now, false);
            meter.Note(_mean);
        }
    }

    /// <summary>A wait counts for as long as it has lasted, so one garbage collection weighs little.</summary>
    private TimeSpan MeanAt(TimeSpan now)
    {
        TimeSpan wait = now - _sentAt;
        double weight = 1 - Math.Exp(-(wait > Period ? wait : Period) / WaitMeter.Memory);
        return (_mean * Math.Exp((_arrivedAt - now) / WaitMeter.Memory)) + (wait * weight);
    }
}
