using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>
/// Which types of a machine's commands have emitted to which destination while its outbox was filling up. A machine cannot undo a command, so this is
/// how a leader refuses only those that would add to a full queue. Each replica learns it for itself, and it decides no state.
/// </summary>
internal sealed class EmittingCommands
{
    private const int MaxPairs = 10_000;

    private readonly HashSet<(string Type, string Destination)> _pairs = [];

    public void Note(string type, IEnumerable<EmittedEffect> effects)
    {
        foreach (EmittedEffect effect in effects.TakeWhile(_ => _pairs.Count < MaxPairs))
        {
            _pairs.Add((type, effect.Destination));
        }
    }

    /// <summary>The first of the queues to which a command of this type has emitted; null if there is none.</summary>
    public string? FirstOf(string? type, List<string> queues) => type is null ? null : queues.Find(queue => _pairs.Contains((type, queue)));
}
