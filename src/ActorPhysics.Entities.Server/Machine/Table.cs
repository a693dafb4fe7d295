
namespace ActorPhysics.Entities.Server.Machine;

/// <summary>Where the entity's key begins in a key of a table.</summary>
internal delegate int EntityOffset(ReadOnlySpan<byte> key);

/// <summary>What is left of an entity's rows, once the steps that follow a deletion or an erasure are done.</summary>
internal enum Remains
{
    Nothing,

    /// <summary>Rows may stay, with ids, numbers and times, but without the entity's data.</summary>
    RowsWithoutData,

    /// <summary>Rows may stay with the entity's data until its pending messages and calls are delivered or dropped.</summary>
    DataUntilDelivered,

    /// <summary>Rows may stay with the entity's data.</summary>
    Data,
}

/// <summary>
/// One table of a <see cref="Feature"/>, with what becomes of an entity's rows in it. <c>FeatureTests</c> checks each answer against the machine.
/// </summary>
internal sealed record Table(EntityTable Id)
{
    /// <summary>
    /// True if each key names an entity, so that a split and a merge move the row with it. False for a table of the whole shard, which the feature
    /// mends in <see cref="Feature.OnMerge"/> and <see cref="Feature.AddCounts"/>.
    /// </summary>
    public required bool MovesWithEntity { get; init; }

    public required Remains AfterDeletion { get; init; }

    public required Remains AfterErasure { get; init; }

    /// <summary>Whether an export from a backup has the rows' data.</summary>
    public required bool IsExported { get; init; }

    /// <summary>Whether putting an entity back replaces the rows' data. Otherwise it stays as it is.</summary>
    public required bool IsPutBack { get; init; }

    /// <summary>Whether <see cref="Feature.Count"/> hears of its rows.</summary>
    public bool IsCounted { get; init; }

    /// <summary>By default the entity follows the table's byte.</summary>
    public EntityOffset EntityAt { get; init; } = static _ => 1;

    /// <summary>A table of the whole shard, which has nothing of any one entity.</summary>
    public static Table OfShard(EntityTable id) => new(id)
    {
        MovesWithEntity = false,
        AfterDeletion = Remains.Nothing,
        AfterErasure = Remains.Nothing,
        IsExported = false,
        IsPutBack = false,
    };

    /// <summary>A table that moves with its entity, and that neither an export nor a put-back knows.</summary>
    public static Table BesideState(EntityTable id, Remains afterDeletion, Remains afterErasure) => new(id)
    {
        MovesWithEntity = true,
        AfterDeletion = afterDeletion,
        AfterErasure = afterErasure,
        IsExported = false,
        IsPutBack = false,
    };

    /// <summary>A table that comes and goes with its entity's state.</summary>
    public static Table WithState(EntityTable id) =>
        BesideState(id, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing) with { IsExported = true, IsPutBack = true };

    /// <summary>The same table, if an export has its rows, and a put-back replaces them.</summary>
    public Table Rewound() => this with { IsExported = true, IsPutBack = true };

    /// <summary>The same table, with keys from <see cref="EntityKeys.Timed"/>.</summary>
    public Table ByTime() => this with { EntityAt = static _ => EntityKeys.TimedBytes };
}
