using ActorPhysics.Nodes.Configuration.Hocon;
using Akka.Actor;
using Akka.Configuration;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// The phase of <see cref="CoordinatedShutdown"/> in which the running calls of entities end. It comes before Akka's own, because their functions
/// may need all that those stop.
/// </summary>
internal static class CallDrainPhase
{
    private const string Name = "actorphysics-calls";
    private const string Phases = "akka.coordinated-shutdown.phases";
    private const string First = $"{Phases}.{CoordinatedShutdown.PhaseBeforeServiceUnbind}.depends-on";

    /// <summary>The node bounds the phase itself, by <c>effects.drain-timeout</c>.</summary>
    public static Config AddTo(Config application)
    {
        IEnumerable<string> earlier = application.GetStringList(First).Union([Name], StringComparer.Ordinal).Select(HoconTree.Quote);
        return $"""
            {Phases}.{Name}.timeout = 2h
            {First} = [{string.Join(", ", earlier)}]
            """ + application;
    }

    /// <summary>A system that was set up without <c>WithActorPhysics</c> lacks the phase.</summary>
    public static string Of(ActorSystem system) =>
        system.Settings.Config.HasPath($"{Phases}.{Name}") ? Name : CoordinatedShutdown.PhaseBeforeServiceUnbind;
}
