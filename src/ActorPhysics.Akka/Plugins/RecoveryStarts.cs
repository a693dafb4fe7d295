using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Tells the start of a recovery, which fences, from a mere look at a snapshot. Akka sends the same message for both, so this looks at the sender.</summary>
internal sealed class RecoveryStarts
{
    private readonly PropertyInfo _actorOfCell = typeof(ActorCell).GetProperty("Actor", BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
        ?? throw new NotSupportedException("The snapshot store cannot fence with this version of Akka.NET, which has no ActorCell.Actor.");

    // By instance: a restarted actor recovers again under the same reference.
    private readonly ConditionalWeakTable<Eventsourced, IActorRef> _started = [];

    /// <param name="sender">Of a <see cref="LoadSnapshot"/>. A recovering actor does nothing else until that is answered.</param>
    public bool IsStart(IActorRef sender) =>
        sender is ActorRefWithCell { Underlying: ActorCell cell } && _actorOfCell.GetValue(cell) is Eventsourced { IsRecovering: true } actor && _started.TryAdd(actor, sender);
}
