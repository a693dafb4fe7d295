using Akka.Actor;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The right to append that one recovery has won.</summary>
internal sealed class WriterClaim(string persistenceId)
{
    public string PersistenceId { get; } = persistenceId;

    /// <summary>Null until the fence has committed. Accessed only in the persistence id's queue.</summary>
    public long? Epoch { get; set; }
}

/// <summary>The claims of a journal's live actors. They are kept by actor, because two incarnations of a persistence id can share one journal.</summary>
internal sealed class WriterClaims
{
    private readonly Dictionary<IActorRef, WriterClaim> _byActor = [];
    private readonly Dictionary<string, WriterClaim> _latest = new(StringComparer.Ordinal);

    public WriterClaim Add(IActorRef actor, string persistenceId)
    {
        Remove(actor);
        return _byActor[actor] = _latest[persistenceId] = new WriterClaim(persistenceId);
    }

    /// <summary>The actor's own claim. A tool that speaks the journal's protocol without recovering shares the latest one, if there is any.</summary>
    public WriterClaim? Find(IActorRef actor, string persistenceId) =>
        _byActor.TryGetValue(actor, out WriterClaim? own) && own.PersistenceId == persistenceId ? own : _latest.GetValueOrDefault(persistenceId);

    public void Remove(IActorRef actor)
    {
        if (_byActor.Remove(actor, out WriterClaim? claim) && _latest.GetValueOrDefault(claim.PersistenceId) == claim)
        {
            _latest.Remove(claim.PersistenceId);
        }
    }
}
