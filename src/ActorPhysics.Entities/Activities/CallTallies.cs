using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Activities;

/// <summary>Counts calls in a <see cref="CallTally"/>. Nodes add up each other's histograms, so the buckets cannot change.</summary>
internal static class CallTallies
{
    // Each bucket ends at √2 times the end of the one before. The last one takes all that is longer than 26 s.
    private const double FirstBucketEndMs = 0.05;
    private const double BucketsPerDoubling = 2;
    private const int LastBucket = 39;

    public static long CountCalls(this CallTally tally) => tally.Done + tally.Refused + tally.Failed;

    public static void AddCall(this CallTally tally, ReplyKind kind, int stateBytes, TimeSpan duration)
    {
        tally.Done += kind == ReplyKind.Done ? 1 : 0;
        tally.Refused += kind == ReplyKind.Refused ? 1 : 0;
        tally.Failed += kind == ReplyKind.Failed ? 1 : 0;
        tally.LargestStateBytes = Math.Max(tally.LargestStateBytes, stateBytes);

        double doublings = Math.Log2(Math.Max(1, duration.TotalMilliseconds / FirstBucketEndMs));
        AddToBucket(tally, Math.Min(LastBucket, (int)Math.Ceiling(doublings * BucketsPerDoubling)), calls: 1);
    }

    /// <summary>The sum has the age 0.</summary>
    public static CallTally Sum(IEnumerable<CallTally> parts)
    {
        var sum = new CallTally();
        foreach (CallTally part in parts)
        {
            sum.Done += part.Done;
            sum.Refused += part.Refused;
            sum.Failed += part.Failed;
            sum.Conflicts += part.Conflicts;
            sum.LargestStateBytes = Math.Max(sum.LargestStateBytes, part.LargestStateBytes);
            for (int bucket = 0; bucket < part.Durations.Count; bucket++)
            {
                AddToBucket(sum, bucket, part.Durations[bucket]);
            }
        }

        return sum;
    }

    /// <summary>The time within which this share of the calls ended, to about a fifth; null without calls.</summary>
    public static double? QuantileMs(this CallTally tally, double share)
    {
        double left = share * tally.CountCalls();
        for (int bucket = 0; bucket < tally.Durations.Count; bucket++)
        {
            left -= tally.Durations[bucket];
            if (left <= 0)
            {
                return Math.Round(FirstBucketEndMs * Math.Pow(2, (bucket - 0.5) / BucketsPerDoubling), 2);
            }
        }

        return null;
    }

    private static void AddToBucket(CallTally tally, int bucket, long calls)
    {
        while (tally.Durations.Count <= bucket)
        {
            tally.Durations.Add(0);
        }

        tally.Durations[bucket] += calls;
    }
}
