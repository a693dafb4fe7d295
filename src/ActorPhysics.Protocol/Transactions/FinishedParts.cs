using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Protocol.Transactions;

/// <summary>
/// How parts ended, kept until the horizon of their transactions. They are forgotten by whole seconds, so remembering and forgetting cost the same however
/// many there are, and a picture of them costs next to nothing.
/// </summary>
internal sealed class FinishedParts
{
    private const ulong BucketMs = 1000;

    /// <summary>By the second in which their horizon lies; within one in the order in which they came, which only grows.</summary>
    private readonly SortedDictionary<ulong, FinishedBucket> _bySecond = [];

    /// <summary>Of the results that are kept, in bytes.</summary>
    private long _resultBytes;

    public bool IsEmpty => _bySecond.Count == 0 && Forgotten == default;

    /// <summary>What is gone, and how far forgetting is behind.</summary>
    public ForgottenParts Forgotten { get; private set; }

    public bool Contains(TransactionPartId part) => _bySecond.TryGetValue(SecondOf(part), out FinishedBucket? bucket) && bucket.Contains(part);

    public FinishedPart? Find(TransactionPartId part) => _bySecond.TryGetValue(SecondOf(part), out FinishedBucket? bucket) ? bucket.Find(part) : null;

    /// <summary>Remembers how a part ended, and its results while there is room for them: whoever asks again learns the end in any case.</summary>
    public void Add(FinishedPart part)
    {
        long bytes = ResultBytesOf(part);
        if (_resultBytes + bytes > TransactionLimits.MaxKeptResultBytes)
        {
            (part, bytes) = (part with { Results = [] }, 0);
        }

        _resultBytes += bytes;
        ulong second = SecondOf(part.Id);
        if (!_bySecond.TryGetValue(second, out FinishedBucket? bucket))
        {
            bucket = new FinishedBucket();
            _bySecond.Add(second, bucket);
        }

        bucket.Add(part, bytes);
    }

    /// <summary>
    /// Forgets what lies beyond the horizon. While the log stood still nobody could ask, so that time counts later, twice as fast as it goes by.
    /// </summary>
    /// <param name="before">The time of the entry before.</param>
    public void Forget(LogTime before, LogTime now)
    {
        ulong elapsed = now.MillisecondsSince(before);
        ulong behind = Forgotten.LagMs + elapsed;
        ulong counted = 2 * Math.Min(elapsed, TransactionLimits.LullMs);
        ulong lag = behind > counted ? behind - counted : 0;
        LogTime through = Forgotten.Through;
        while (_bySecond.Count > 0 && _bySecond.First() is var (second, bucket))
        {
            // There is nothing to wait for in the time before the first of them.
            lag = Math.Min(lag, now.MillisecondsSince(new LogTime(second * BucketMs)));
            var end = new LogTime((second + 1) * BucketMs);
            if (now.MillisecondsSince(end) < lag || now < end)
            {
                break;
            }

            _resultBytes -= bucket.ResultBytes;
            _bySecond.Remove(second);
            through = end;
        }

        Forgotten = new ForgottenParts(through, _bySecond.Count > 0 ? lag : 0);
    }

    /// <summary>The caller keeps what was forgotten beyond <paramref name="now"/>. Later transactions will have those horizons again.</summary>
    public void Rewind(LogTime now) => Forgotten = Forgotten.Through > now ? Forgotten with { Through = now } : Forgotten;

    /// <summary>Whether the part may have ended and be forgotten. Otherwise nothing that was ever noted of it is gone.</summary>
    public bool HasForgotten(TransactionPartId part) => new LogTime((SecondOf(part) + 1) * BucketMs) <= Forgotten.Through;

    /// <summary>Continues where a snapshot ended, or learns what the group that had some keys before has forgotten.</summary>
    public void Restore(ForgottenParts forgotten) => Forgotten = new ForgottenParts(LogTime.Max(Forgotten.Through, forgotten.Through), Math.Max(Forgotten.LagMs, forgotten.LagMs));

    /// <summary>All of them as they are now, or those with some keys, for a thread that reads them later.</summary>
    public IEnumerable<FinishedPart> Picture(Func<ReadOnlySpan<byte>, bool>? isMeant = null) =>
        FinishedBucket.Read([.. _bySecond.Values.SelectMany(bucket => bucket.Filled)], isMeant);

    private static ulong SecondOf(TransactionPartId part) => (part.Transaction.Start.UnixMilliseconds + TransactionLimits.HorizonMs) / BucketMs;

    private static long ResultBytesOf(FinishedPart part)
    {
        long bytes = 0;
        foreach (ReadOnlyMemory<byte> result in part.Results)
        {
            bytes += result.Length;
        }

        return bytes;
    }
}
