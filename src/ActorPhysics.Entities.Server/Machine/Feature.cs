using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine.Clocks;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Events;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Server.Machine.Indexes;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Progress;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.States;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Machine.Transit;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>One commit of one entity, while it is applied.</summary>
/// <param name="Row">The entity's row with its state. It is saved after <see cref="Feature.AfterCommit"/>.</param>
internal readonly record struct EntityWrite(EntityTables Tables, ApplyContext Context, ByteString Key, EntityRow Row, Commit Commit)
{
    public ReadOnlySpan<byte> Entity => Key.Span;
}

/// <summary>One step of an erasure.</summary>
/// <param name="Key">Of its row in <see cref="EntityTable.Erasures"/>.</param>
internal readonly record struct ErasureStep(EntityTables Tables, ApplyContext Context, byte[] Key, ErasureRow Rest)
{
    public ReadOnlySpan<byte> Entity => EntityKeys.EntityOf(Key);

    /// <summary>What the entity has stored since then stays.</summary>
    public ulong Clock => EntityKeys.TimeOf(Key);
}

/// <summary>
/// A part of the entity machine that owns some tables. It keeps no state outside the store, so a snapshot and a backup have all of it. Its
/// methods also run for the logs of earlier versions, and must not change what those store. See CONTRIBUTING.md for how to add one.
/// </summary>
internal abstract class Feature
{
    /// <summary>What <see cref="NextDue"/> returns while a job has steps left.</summary>
    protected const ulong AtOnce = 0;

    protected const ulong Never = ulong.MaxValue;

    /// <summary>Each call goes to the features in this order. They draw from the shard's clock, so the order decides replicated state.</summary>
    public static Feature[] All { get; } =
    [
        new ClocksFeature(),
        new StatesFeature(),
        new ReceiptsFeature(),
        new FeedFeature(),
        new IndexesFeature(),
        new EventsFeature(),
        new CollectionsFeature(),
        new ErasuresFeature(),
        new TimersFeature(),
        new OwedWorkFeature(),
        new OutboxWorkFeature(),
        new PutBacksFeature(),
        new SteeringFeature(),
        new StepsFeature(),
        new TransitFeature(),
        new UntracedFeature(),
        new GatesFeature(),
        new CallEndsFeature(),
        new StepRequestsFeature(),
        new KeptRepeatsFeature(),
        new ChildErasuresFeature(),
        new RewindsFeature(),
    ];

    public abstract Table[] Tables { get; }

    /// <summary>The commit has passed its check.</summary>
    public virtual void BeforeCommit(in EntityWrite write)
    {
    }

    /// <summary>An outcome erases the entity. This comes before anything else of that outcome, and <see cref="OnDelete"/> follows.</summary>
    /// <param name="rest">Takes the work that exceeds one step, for <see cref="ContinueErasure"/>.</param>
    public virtual void OnErase(in EntityWrite write, ErasureRow rest)
    {
    }

    /// <summary>
    /// Does one bounded step of what <see cref="OnErase"/> has left, and returns whether there is more. It is called within the erasing commit,
    /// and again while any feature has more, so it does nothing once its own part is done.
    /// </summary>
    public virtual bool ContinueErasure(in ErasureStep step) => false;

    /// <summary>Whether a job of the feature may still have data to remove for an erasure up to this clock.</summary>
    public virtual bool IsRemoving(EntityTables tables, ulong clock) => false;

    /// <summary>
    /// An outcome of release 0.5.0 or 0.6.0 puts the entity back. The row has its state by now, and
    /// <see cref="OnOutcome"/> follows.
    /// </summary>
    public virtual void OnPutBack(in EntityWrite write, PutBack back)
    {
    }

    public virtual void OnDelete(in EntityWrite write)
    {
    }

    /// <summary>
    /// Stores the feature's part of an outcome, also of one that deletes or erases. It follows <see cref="OnDelete"/>, and the row has the
    /// outcome's state by now.
    /// </summary>
    /// <param name="ids">Null if the outcome has no timers or sends, and before version 3 of the machine.</param>
    public virtual void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
    }

    /// <param name="before">The state before the commit; empty if the entity did not exist.</param>
    public virtual void AfterCommit(in EntityWrite write, ByteString before)
    {
    }

    /// <summary>Deletes a little of what has expired, in proportion to the outcomes that a commit has stored.</summary>
    public virtual void Expire(in EntityWrite write)
    {
    }

    /// <summary>Keys are about to arrive from a shard with this catalog.</summary>
    public virtual void OnMerge(EntityTables tables, Catalog arriving)
    {
    }

    /// <summary>Adds a row of a counted table to the feature's counts, or takes it away. A handoff so learns what stays and arrives.</summary>
    /// <param name="counts">May hold nothing but counts, so no other row can be read here.</param>
    /// <param name="change">1 or -1.</param>
    public virtual void Count(EntityTables counts, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change)
    {
    }

    public virtual void ClearCounts(EntityTables tables)
    {
    }

    /// <summary>Adds what <see cref="Count"/> has counted of some of the shard's rows.</summary>
    public virtual void AddCounts(EntityTables tables, EntityTables counts)
    {
    }

    /// <summary>Counts all rows at once, after a parcel has brought or taken some, as it does in the logs of earlier versions.</summary>
    public virtual void Recount(EntityTables tables)
    {
        ClearCounts(tables);
        foreach (Table table in Tables.Where(table => table.IsCounted))
        {
            for (StoreCursor row = tables.Scan(table.Id); row.MoveNext();)
            {
                Count(tables, row.Key, row.Value, change: 1);
            }
        }
    }

    /// <summary>When the leader must log its time for <see cref="Step"/>, in Unix milliseconds.</summary>
    public virtual ulong NextDue(EntityTables tables) => Never;

    /// <summary>
    /// Does a bounded part of the feature's background work, if any is due. From version 3 on, the machine saves the tables afterwards.
    /// </summary>
    public virtual void Step(EntityTables tables, in ApplyContext context)
    {
    }
}
