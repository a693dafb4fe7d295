namespace ActorPhysics.Client.Overload;

/// <summary>Times an empty piece of work through one queue, as long as real work goes there. Thread-safe.</summary>
/// <param name="enqueue">Has <see cref="Arrive"/> called in its turn.</param>
internal sealed class WaitProbe(WaitMeter meter, Action<WaitProbe> enqueue)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);

    private bool _isUnderWay;
    private TimeSpan _sentAt;
    private TimeSpan _arrivedAt;
    private TimeSpan _mean;

    public void Poke()
    {
        TimeSpan now = WaitMeter.Now;
        if (now - _sentAt >= Period && !Interlocked.Exchange(ref _isUnderWay, true))
        {
            _sentAt = now;
            enqueue(this);
        }
    }

    /// <summary>A wait counts for as long as it has lasted, so one garbage collection weighs little.</summary>
    public void Arrive()
    {
        TimeSpan now = WaitMeter.Now, wait = now - _sentAt;
        double weight = 1 - Math.Exp(-(wait > Period ? wait : Period) / WaitMeter.Memory);
        _mean = (_mean * Math.Exp((_arrivedAt - now) / WaitMeter.Memory)) + (wait * weight);
        _arrivedAt = now;
        meter.Note(_mean);
        Volatile.Write(ref _isUnderWay, false);
    }
}
