using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>What a handler has made of its entity.</summary>
internal readonly record struct HandlerResult(Outcome Outcome, StoredState After, UniqueClaim[] Claims);

/// <summary>
/// The entities of one attempt, or of the calls that one handler makes in it. Those begin from the outer copies, and
/// join them when the handler ends. Thread-safe. See docs/design/partitions.md.
/// </summary>
/// <param name="outer">Null unless these are a handler's.</param>
internal sealed class TransactionCopies(EntityCaller caller, TransactionCopies? outer)
{
    public const int MaxEntities = 10_000;

    private readonly SortedDictionary<string, EntityCopy> _copies = new(StringComparer.Ordinal);
    private readonly RecordedEvents _events = new();
    private int _revision;
    private volatile bool _isTooWide;

    // The outer revision at the first read that an entity beyond these copies could alter; null if there was none.
    private int? _dependsOnRevision;

    /// <summary>One lock guards all levels of an attempt.</summary>
    public Lock Gate { get; } = outer?.Gate ?? new();

    /// <summary>Whether they take the calls of several clients, whose states a watcher may see one by one.</summary>
    public bool IsShared { get; init; }

    public bool HasEnded { get; private set; }

    /// <summary>In the order of their keys.</summary>
    public EntityCopy[] All
    {
        get
        {
            lock (Gate)
            {
                return [.. _copies.Values];
            }
        }
    }

    /// <exception cref="EntityException">The transaction is too wide.</exception>
    public EntityCopy Open(ByteString key)
    {
        string name = key.ToStringUtf8();
        lock (Gate)
        {
            if (_copies.TryGetValue(name, out EntityCopy? known))
            {
                return known;
            }

            Root._isTooWide |= _copies.Count == MaxEntities;
            RequireNarrow();
            return _copies[name] = new EntityCopy(key);
        }
    }

    /// <exception cref="EntityException">The attempt has asked for too many entities, at any level.</exception>
    public void RequireNarrow()
    {
        if (Root._isTooWide)
        {
            throw new EntityException(
                EntityFailure.TooLarge,
                $"A transaction takes up to {MaxEntities} entities. Use a snapshot to read more, or a job or "
                + "CreateAllAsync to change more.");
        }
    }

    /// <summary>Gives a call its place among those of its entity. False if the attempt has ended.</summary>
    public bool TryEnqueue(ByteString key, Task call, [NotNullWhen(true)] out EntityCopy? copy, out Task earlier)
    {
        lock (Gate)
        {
            copy = HasEnded ? null : Open(key);
            earlier = copy?.LastCall ?? Task.CompletedTask;
            copy?.LastCall = call;
            return copy is not null;
        }
    }

    /// <summary>A query is about to read what the outer copies have made of a partition.</summary>
    public void NoteQuery()
    {
        lock (Gate)
        {
            _dependsOnRevision ??= outer?._revision;
        }
    }

    /// <summary>
    /// Makes a handler's result count, with what its calls have done. False if another handler of the attempt has
    /// changed what it has read, so that it must run again. The caller adds the outcome to the copy.
    /// </summary>
    /// <param name="inner">Null if it has called nobody.</param>
    /// <exception cref="RefusedException">A unique value is taken.</exception>
    public bool TryConclude(EntityCopy copy, StoredState before, HandlerResult result, TransactionCopies? inner)
    {
        lock (Gate)
        {
            if (copy.HasChangedSince(before) || inner is { IsOutdated: true })
            {
                return false;
            }

            if (result.Claims is not [])
            {
                (inner ?? this).Take(copy.Key, result.Claims);
            }

            if (inner is not null)
            {
                Merge(inner, keepsChanges: true);
            }

            copy.State = result.After;
            _events.Add(copy, result.Outcome);
            _revision += inner is not null || result.Outcome.HasEffect() ? 1 : 0;
            return true;
        }
    }

    /// <summary>
    /// As <see cref="TryConclude"/>, for a handler that has thrown. Only what its calls have read counts.
    /// </summary>
    public bool TryConcludeFailure(TransactionCopies? inner)
    {
        lock (Gate)
        {
            if (inner is null or { IsOutdated: true })
            {
                return inner is null;
            }

            Merge(inner, keepsChanges: false);
            return true;
        }
    }

    /// <summary>Returns the entities that handlers have seen.</summary>
    public EntityCopy[] End(bool keepsChanges)
    {
        lock (Gate)
        {
            HasEnded = true;
            IEnumerable<EntityCopy> seen = _copies.Values.Where(copy => copy.Commit is not null);
            if (keepsChanges)
            {
                _events.WritePlaces(seen, caller.Runtime);
            }

            return [.. keepsChanges ? seen : seen.Select(copy => copy.WithoutChanges())];
        }
    }

    public void Close()
    {
        lock (Gate)
        {
            HasEnded = true;
        }
    }

    private bool IsOutdated => (_dependsOnRevision is { } revision && revision != outer!._revision)
        || _copies.Any(each => each.Value.Commit is not null
            && outer!._copies.GetValueOrDefault(each.Key) is { Row: not null } shared
            && shared.HasChangedSince(each.Value.FirstState));

    private TransactionCopies? Outer => outer;

    private TransactionCopies Root => outer?.Root ?? this;

    /// <summary>Any entity of the attempt may have the value by now, so all of them come into view.</summary>
    private void Take(ByteString taker, UniqueClaim[] claims)
    {
        _dependsOnRevision ??= outer?._revision;
        for (TransactionCopies? level = outer; level is not null; level = level.Outer)
        {
            foreach (EntityCopy shared in level._copies.Values.Where(static each => each.Commit is not null))
            {
                if (Open(shared.Key) is { Row: null } own)
                {
                    own.BeginFrom(shared);
                    own.Commit = shared.CommitWithoutOutcomes();
                }
            }
        }

        new TransactionClaims(caller, _copies).Take(Open(taker), claims);
    }

    private void Merge(TransactionCopies inner, bool keepsChanges)
    {
        _dependsOnRevision ??= inner._dependsOnRevision is null ? null : outer?._revision;
        foreach (EntityCopy copy in inner._copies.Values.Where(static each => each.Commit is not null))
        {
            EntityCopy own = Open(copy.Key);
            if (own.Row is null)
            {
                own.Begin(copy.Row!, copy.FirstState);
            }

            own.Commit ??= copy.CommitWithoutOutcomes();
            if (own.Commit.ExpectedVersion != copy.Commit!.ExpectedVersion)
            {
                own.Commit.ExpectedVersion = TransactionClaims.ImpossibleVersion;
            }

            if (keepsChanges)
            {
                own.Continue(copy, keepsEachState: IsShared);
            }
        }

        if (keepsChanges)
        {
            _events.AddAll(inner._events, Open);
        }
    }
}
