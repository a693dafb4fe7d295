using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Fitness;

/// <summary>The latest samples of one delay.</summary>
internal sealed class DelayWindow(int size)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    private readonly Queue<(MonotonicTime At, TimeSpan Sample)> _samples = [];

    public bool IsEmpty => _samples.Count == 0;

    /// <summary>What all samples but one have reached; zero until the window is full.</summary>
    public TimeSpan Lasting => _samples.Count < size ? TimeSpan.Zero : Ranked(1);

    public TimeSpan Median => IsEmpty ? TimeSpan.Zero : Ranked(_samples.Count / 2);

    /// <summary>Missing samples count as zero.</summary>
    public TimeSpan Mean => TimeSpan.FromTicks(_samples.Sum(each => each.Sample.Ticks) / size);

    public void Add(MonotonicTime now, TimeSpan sample)
    {
        _samples.Enqueue((now, sample));
        if (_samples.Count > size)
        {
            _samples.Dequeue();
        }
    }

    public void DropOld(MonotonicTime now)
    {
        while (!IsEmpty && now.Since(_samples.Peek().At) > MaxAge)
        {
            _samples.Dequeue();
        }
    }

    private TimeSpan Ranked(int rank) => _samples.Select(each => each.Sample).Order().ElementAt(rank);
}
