using ActorPhysics.Client;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// The other entities that the handlers of one batch call. Each handler goes on from what those before it have made of
/// them. Used by the batch, and before and after it on the loop. See docs/design/partitions.md.
/// </summary>
internal sealed class BatchTransaction
{
    private static readonly TimeSpan HoldPatience = TimeSpan.FromSeconds(2);

    private readonly EntityClient _entities;
    private readonly EntityCopy _own;
    private readonly long _began;
    private readonly bool _holds;

    /// <param name="holdMs">0 to hold nothing.</param>
    public BatchTransaction(EntityRuntime runtime, ByteString key, uint holdMs, bool insists = false)
    {
        _entities = runtime.Services.Entities!;
        _began = runtime.Caller.Clock.GetTimestamp();
        _holds = holdMs > 0;
        HoldId = runtime.NewVersion();
        var hold = new Hold
        {
            Transaction = HoldId,
            DurationMs = holdMs,
            Insists = insists,
            Name = runtime.Types.Find(key.Span)?.Name ?? "",
        };
        var loads = new CopyLoader(
            runtime.Caller, hold, () => new TimeLimit(runtime.Caller.Clock, _entities.Timeout), CancellationToken.None)
        {
            PassesQueues = true,
        };
        Root = new EntityTransaction(_entities, loads, isShared: true);
        _own = Root.Copies.Open(key);
    }

    public ulong HoldId { get; }

    public EntityTransaction Root { get; }

    /// <summary>
    /// Whether a handler has read an entity past another transaction's hold, so that nothing may commit.
    /// </summary>
    public bool HasYielded => Root.Loads.HasYielded;

    /// <summary>Of all that the handlers have done to other entities.</summary>
    public int Bytes { get; private set; }

    /// <summary>A watcher would not see a deletion that a later outcome of the same commit undoes.</summary>
    public bool HasDeleted { get; private set; }

    /// <summary>
    /// Returns the transaction for another attempt, and begins to take its holds on all entities of this one.
    /// </summary>
    /// <param name="held">Ends when it has them, or has given up.</param>
    public BatchTransaction Retry(EntityRuntime runtime, out Task held)
    {
        uint holdMs = Holds.DurationMsAfter(runtime.Caller.Clock.GetElapsedTime(_began));
        var next = new BatchTransaction(runtime, _own.Key, holdMs, insists: _holds);
        EntityCopy[] copies = Array.ConvertAll(Root.Copies.All, copy => next.Root.Copies.Open(copy.Key));
        held = next.Root.Loads.HoldAllAsync(copies, new TimeLimit(runtime.Caller.Clock, HoldPatience));
        return next;
    }

    /// <summary>Shows the handlers' calls and queries the batch's own entity.</summary>
    /// <param name="row">With the stored state.</param>
    public void Begin(EntityRow row, StoredState present, Commit commit)
    {
        _own.Begin(row, new StoredState(row.State));
        _own.State = present;
        _own.Commit = commit;
    }

    /// <param name="calls">Null if the handler has made none.</param>
    /// <exception cref="RefusedException">A unique value is taken.</exception>
    public void Add(EntityTransaction? calls, HandlerResult result)
    {
        // The handlers of a batch run one after another, so none is ever outdated.
        _ = Root.Copies.TryConclude(_own, _own.State, result, calls?.Copies);
        foreach (Outcome outcome in (calls?.Copies.All ?? []).SelectMany(static copy => copy.Commit?.Outcomes ?? []))
        {
            result.Outcome.ChangesOthers = true;
            HasDeleted |= outcome.Deleted || outcome.Erases;
            Bytes += outcome.CalculateSize();
        }
    }

    /// <summary>Returns what commits beside the batch's own entity; null if there is nothing.</summary>
    public Offer? End()
    {
        EntityCopy[] seen = Root.Copies.End(keepsChanges: true);
        EntityCopy.LinkErasures(seen);
        var others = new Offer(Array.FindAll(seen, copy => copy != _own), Receipt: null, Root.Queries);
        return others.IsEmpty ? null : others;
    }
}
