using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Fitness;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>Puts the verdict on an unfit node into words.</summary>
internal static class FitnessText
{
    public static string Of(NodeId node, FitnessVerdict verdict) => verdict.Level == FitnessLevel.Stalled
        ? $"{node} is stalled: {Stall(verdict.Cause)} for {(long)verdict.Own.TotalSeconds} s"
        : $"{node} is slow: {Slowness(verdict.Cause, Ms(verdict.Own))}, against {Ms(verdict.OfPeers)} on its peers";

    private static string Stall(Delay cause) => cause switch
    {
        Delay.Sync => "a write has waited for the disk",
        Delay.Read => "a read has waited for the disk",
        _ => "committed entries have waited for the disk",
    };

    private static string Slowness(Delay cause, string delay) => cause switch
    {
        Delay.Pause => $"its process is paused or throttled for {delay} of each second",
        Delay.Sync => $"a write to its disk takes {delay}",
        Delay.Pool => $"work waits {delay} for its thread pool",
        Delay.Network => $"a round trip to the nearest node takes {delay}",
        _ => $"its loop runs {delay} late",
    };

    private static string Ms(TimeSpan time) => $"{(long)time.TotalMilliseconds} ms";
}
