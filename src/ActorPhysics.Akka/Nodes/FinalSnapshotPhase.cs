using ActorPhysics.Nodes.Configuration.Hocon;
using Akka.Actor;
using Akka.Configuration;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// The phase of <see cref="CoordinatedShutdown"/> in which replicas take their last snapshot. It follows all phases in which the application may still
/// write, and Akka's own would time out after five seconds.
/// </summary>
internal static class FinalSnapshotPhase
{
    private const string Name = "actorphysics-snapshots";
    private const string Phases = "akka.coordinated-shutdown.phases";
    private const string Last = $"{Phases}.{CoordinatedShutdown.PhaseActorSystemTerminate}.depends-on";

    /// <summary>The node bounds the phase itself, by <c>snapshots.stop-timeout</c>.</summary>
    public static Config AddTo(Config application)
    {
        string[] earlier = [.. application.GetStringList(Last).Append(CoordinatedShutdown.PhaseBeforeActorSystemTerminate).Except([Name], StringComparer.Ordinal).Select(HoconTree.Quote)];
        return $$"""
            {{Phases}}.{{Name}} {
              depends-on = [{{string.Join(", ", earlier)}}]
              timeout = 1h
            }
            {{Last}} = [{{string.Join(", ", earlier.Append(Name))}}]
            """ + application;
    }

    /// <summary>A system that was set up without <c>WithActorPhysics</c> lacks the phase.</summary>
    public static string Of(ActorSystem system) => system.Settings.Config.HasPath($"{Phases}.{Name}") ? Name : CoordinatedShutdown.PhaseBeforeActorSystemTerminate;
}
