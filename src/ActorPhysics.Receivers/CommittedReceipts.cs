using System.Collections.Concurrent;
using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Receivers;

/// <summary>What one store has committed to PostgreSQL, so that it notices when the database goes back (docs/design/postgresql.md). Thread-safe.</summary>
internal sealed class CommittedReceipts
{
    private readonly ConcurrentDictionary<(string Source, GroupId Group), FencingToken> _fences = new();
    private ImmutableHashSet<Key> _latest = [];
    private volatile string? _loss;

    /// <summary>Invariant: every committed answer is among these, or precedes one of them. A database that goes back loses one of these first.</summary>
    public ImmutableHashSet<Key> Latest => Volatile.Read(ref _latest);

    /// <param name="earlier">The value of <see cref="Latest"/> that the answer's transaction has found in the database.</param>
    public void Add(Key answer, ImmutableHashSet<Key> earlier) => ImmutableInterlocked.Update(ref _latest, latest => latest.Except(earlier).Add(answer));

    public FencingToken? FenceOf(string source, GroupId group) => _fences.TryGetValue((source, group), out FencingToken token) ? token : null;

    public void Add(string source, FencingToken fence) => _fences.AddOrUpdate((source, fence.Group), fence, (_, known) => known.IsOlderThan(fence) ? fence : known);

    /// <summary>Stops the store for good.</summary>
    public void ReportLoss(string what)
    {
        _loss ??= $"The database has gone back: it lacks {what}, which it had committed. Effects that were acknowledged may be lost, and their senders will not repeat them. "
            + "This receiver accepts nothing more until it restarts.";
        ThrowIfLost();
    }

    public void ThrowIfLost()
    {
        if (_loss is { } reason)
        {
            throw new IOException(reason);
        }
    }

    internal sealed record Key(string Source, string Effect, LogTime EmittedAt);
}
