using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>A moving average of the commands that a replica applies per second. It does not depend on how often it is sampled, and a short burst barely moves it.</summary>
internal readonly record struct CommandRate(long Commands, MonotonicTime At, double PerSecond = 0)
{
    private const double TimeConstantSeconds = 10;

    /// <param name="commands">The replica's running total.</param>
    public CommandRate Sample(long commands, MonotonicTime now)
    {
        double seconds = now.Since(At).TotalSeconds;
        return new CommandRate(commands, now, ((PerSecond * TimeConstantSeconds) + Math.Max(0, commands - Commands)) / (TimeConstantSeconds + seconds));
    }
}
