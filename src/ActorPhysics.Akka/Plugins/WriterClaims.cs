using System.Runtime.CompilerServices;
using ActorPhysics.Client.Streams;
using Akka.Actor;

namespace ActorPhysics.Akka.Plugins;

/// <summary>One recovery's right to change the events and snapshots of a persistence id. Thread-safe.</summary>
internal sealed class WriterClaim(string persistenceId)
{
    private volatile BlobWriter? _writer;
    private int _replays;

    public string PersistenceId { get; } = persistenceId;

    /// <exception cref="InvalidOperationException">The fence has failed.</exception>
    public BlobWriter Writer => _writer ?? throw new InvalidOperationException($"The recovery of '{PersistenceId}' has failed, so this incarnation may change nothing.");

    public bool HasFenced => _writer is not null;

    public long Epoch => Writer.AtFence.Epoch;

    /// <summary>Call it in the persistence id's queue of writes, so that the writes before it are not cut off.</summary>
    public async Task<StreamInfo> FenceAsync(StreamClient streams, CancellationToken cancellation) =>
        (_writer = await BlobWriter.FenceAsync(streams, PersistenceId, cancellation).ConfigureAwait(false)).AtFence;

    /// <summary>True at most once: the snapshot store has fenced, and the replay of the same recovery need not.</summary>
    public bool TryStartReplay() => Interlocked.Increment(ref _replays) == 1 && HasFenced;
}

/// <summary>The claims that a journal and its snapshot store share. They are kept by actor, because two incarnations can share an actor system. Thread-safe.</summary>
internal sealed class WriterClaims
{
    // A claim outlives its actor, whose last requests may still be in a plugin's mailbox.
    private readonly ConditionalWeakTable<IActorRef, WriterClaim> _byActor = [];
    private readonly Dictionary<string, WriterClaim> _latest = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    public WriterClaim Add(IActorRef actor, string persistenceId)
    {
        var claim = new WriterClaim(persistenceId);
        lock (_gate)
        {
            StopSharing(actor);
            _byActor.AddOrUpdate(actor, claim);
            return _latest[persistenceId] = claim;
        }
    }

    public WriterClaim? OwnOf(IActorRef actor, string persistenceId) => _byActor.TryGetValue(actor, out WriterClaim? own) && own.PersistenceId == persistenceId ? own : null;

    /// <summary>The actor's own claim. A tool that speaks a plugin's protocol without recovering shares the latest one of a live actor, if there is any.</summary>
    public WriterClaim? Find(IActorRef actor, string persistenceId)
    {
        lock (_gate)
        {
            return OwnOf(actor, persistenceId) ?? (_latest.GetValueOrDefault(persistenceId) is { HasFenced: true } latest ? latest : null);
        }
    }

    public void StopSharing(IActorRef actor)
    {
        lock (_gate)
        {
            if (_byActor.TryGetValue(actor, out WriterClaim? claim) && _latest.GetValueOrDefault(claim.PersistenceId) == claim)
            {
                _latest.Remove(claim.PersistenceId);
            }
        }
    }
}
