using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Tells the start of a recovery, which fences, from a mere look at a snapshot. Akka sends the same message for both, so this looks at the sender.</summary>
internal sealed class RecoveryStarts(Settings settings)
{
    private readonly PropertyInfo _actorOfCell = typeof(ActorCell).GetProperty("Actor", BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
        ?? throw new NotSupportedException("The snapshot store cannot fence with this version of Akka.NET, which has no ActorCell.Actor.");

    // By instance: a restarted actor recovers again under the same reference.
    private readonly ConditionalWeakTable<Eventsourced, IActorRef> _started = [];
    private readonly Dictionary<string, bool> _isReadOnlyByJournal = new(StringComparer.Ordinal);

    /// <param name="sender">Of a <see cref="LoadSnapshot"/>. A recovering actor does nothing else until that is answered.</param>
    /// <returns>Null unless this starts the sender's recovery.</returns>
    public Eventsourced? Find(IActorRef sender) =>
        CellOf(sender) is ActorCell cell && _actorOfCell.GetValue(cell) is Eventsourced { IsRecovering: true } actor
            && _started.TryAdd(actor, sender) ? actor : null;

    /// <summary>The journal's id alone decides, so that nobody fences a writer by forgetting a second id for the snapshot store.</summary>
    public bool IsReadOnly(Eventsourced actor)
    {
        string id = actor.JournalPluginId ?? "";
        if (!_isReadOnlyByJournal.TryGetValue(id, out bool isReadOnly))
        {
            string section = id.Length > 0 ? id : settings.Config.GetString("akka.persistence.journal.plugin");
            _isReadOnlyByJournal[id] = isReadOnly = Type.GetType(settings.Config.GetString($"{section}.class", "")) == typeof(ReadOnlyJournal);
        }

        return isReadOnly;
    }

    /// <summary>A top-level actor can run before its cell has become the underlying one.</summary>
    private static ICell? CellOf(IActorRef actor) =>
        actor is RepointableActorRef top ? top.Lookup : (actor as ActorRefWithCell)?.Underlying;
}
