using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Clocks;
using ActorPhysics.Entities.Server.Machine.Indexes;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.States;
using ActorPhysics.Entities.Server.Machine.Transit;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>One shard's store, with its clocks and its catalog of types. <see cref="Save"/> ends each change.</summary>
internal sealed class EntityTables
{
    public const int ClocksBytes = 4 * sizeof(ulong);

    private const ulong MaxCountedPauseMs = 60_000;

    // Not replicated. Whatever is missing here happened before the tables were opened.
    private readonly Dictionary<TypeRow, ulong> _lastDecided = new(ReferenceEqualityComparer.Instance);
    private readonly ulong _openedAt;
    private ulong _lastTime;
    private bool _isCatalogChanged;
    private QueueCounts? _queues;
    private RowTransit? _transit;

    /// <param name="origin">The tables of which the store is a fork; null if it is none.</param>
    public EntityTables(StateStore store, EntityTables? origin = null)
    {
        Store = store;

        // It hides the rows of other shards, so it comes before any read. A fork has them hidden already.
        _transit = origin is null ? new RowTransit(store, EntityLayout.Instance) : null;
        DueTimers = new TimedTable(store, EntityTable.DueTimers, origin?.DueTimers);
        Sweeps = new TimedTable(store, EntityTable.Sweeps, origin?.Sweeps);
        Feed = new TimedTable(store, EntityTable.Feed, origin?.Feed);
        Deadlines = new TimedTable(store, EntityTable.Deadlines, origin?.Deadlines);
        DroppedCollections = new TimedTable(store, EntityTable.DroppedCollections, origin?.DroppedCollections);
        Erasures = new TimedTable(store, EntityTable.Erasures, origin?.Erasures);
        TimerCancellations = new TimedTable(store, EntityTable.TimerCancellations, origin?.TimerCancellations);
        ArrivingTimers = new TimedTable(store, EntityTable.ArrivingTimers, origin?.ArrivingTimers);
        RepeatExpiries = new TimedTable(store, EntityTable.RepeatExpiries, origin?.RepeatExpiries);
        Replacements = new TimedTable(store, EntityTable.Replacements, origin?.Replacements);
        Lanes = new Lanes(this);
        Rows = new EntityRows(this);
        Catalog = Find([(byte)EntityTable.Catalog], Catalog.Parser) ?? new Catalog();
        if (store.TryGet([(byte)EntityTable.Clocks], out ReadOnlyMemory<byte> clocks))
        {
            RaiseClocks(clocks.Span);
            FeedBytes = BinaryPrimitives.ReadInt64BigEndian(clocks.Span[24..]);
            _openedAt = Clock;
        }
    }

    public StateStore Store { get; }
    public TimedTable DueTimers { get; }
    public TimedTable Sweeps { get; }
    public TimedTable Feed { get; }

    public TimedTable Deadlines { get; }

    /// <summary>By their ids. Their items are still in the store.</summary>
    public TimedTable DroppedCollections { get; }

    /// <summary>Those that are not finished, by their clocks.</summary>
    public TimedTable Erasures { get; }

    public TimedTable TimerCancellations { get; }

    public TimedTable ArrivingTimers { get; }

    public TimedTable RepeatExpiries { get; }

    /// <summary>Those of put-backs that are not finished.</summary>
    public TimedTable Replacements { get; }

    public Lanes Lanes { get; }

    public EntityRows Rows { get; }

    public RowTransit Transit => _transit ??= new RowTransit(Store, EntityLayout.Instance);

    public EpochGaps EpochGaps => field ??= new EpochGaps(Store, (byte)EntityTable.EpochGaps);

    public QueueCounts Queues => _queues ??= new QueueCounts(this);

    /// <summary>Changed only through <see cref="ChangeType(ReadOnlySpan{byte})"/> and <see cref="ChangeCatalog"/>.</summary>
    public Catalog Catalog { get; }

    /// <summary>Invariant: at least every clock that any shard has shown while it owned one of this shard's keys.</summary>
    public ulong Clock { get; private set; }

    /// <summary>
    /// The time by which receipts expire. It follows the log's time, but not through an outage or a jump of the clock, after which it catches up at double
    /// speed. Invariant: <see cref="HorizonFor"/> never goes back for anything that was sent.
    /// </summary>
    public ulong Horizon { get; private set; }

    /// <inheritdoc cref="EntityMachine.OnTestClock"/>
    public Func<ulong>? TestClock { get; init; }

    /// <summary>Is told the key of each entity that is erased, for a cache beside the replica. A fork does not inherit it.</summary>
    public Action<ByteString>? ErasureListener { get; set; }

    public long FeedBytes { get; set; }

    /// <summary>The time at which the <see cref="Horizon"/> last moved.</summary>
    public ulong LastTime => _lastTime;

    /// <summary>How often erased data has left these tables. It decides no state.</summary>
    public long Removals { get; set; }

    /// <summary>How many <see cref="GateMessages"/> these tables have queued. It decides no state.</summary>
    public long GateMessagesSent { get; set; }

    public ulong Tick(LogTime now) => Clock = Math.Max(Clock + 1, now.UnixMilliseconds << StreamRequests.ClockCounterBits);

    /// <summary>Call before an entry may tick. In a new epoch, the clock moves to just before the time, and the gap is noted.</summary>
    public void NoteEpoch(in ApplyContext context)
    {
        if (context.MachineVersion >= EntityVersions.Release06 && EpochGaps.IsNewEpoch(context.Coordinate))
        {
            ulong last = Clock;
            EpochGaps.Begin(context.Coordinate, last, next: Tick(context.Time));
            Clock--;
        }
    }

    public void AdvanceHorizon(LogTime now)
    {
        ulong pause = Math.Min(now.MillisecondsSince(new LogTime(_lastTime)), MaxCountedPauseMs);
        _lastTime = Math.Max(_lastTime, now.UnixMilliseconds);
        Horizon = Horizon == 0 ? _lastTime : Math.Min(_lastTime, Horizon + (2 * pause));
    }

    /// <summary>
    /// Double speed would take years to make up for a clock that began in 1970. So the horizon skips a long lag, once every receipt from before it
    /// has had its lifetime.
    /// </summary>
    public void SkipLongLag()
    {
        const ulong LifetimeAtDoubleSpeedMs = 2 * ReceiptRules.KeyLifetimeMs;
        if (Catalog.HorizonSkip is { } skip && Horizon >= skip.From)
        {
            Horizon = Math.Max(Horizon, skip.To);
            ChangeCatalog().HorizonSkip = null;
        }
        else if (Catalog.HorizonSkip is null && _lastTime > Horizon + LifetimeAtDoubleSpeedMs)
        {
            ChangeCatalog().HorizonSkip = new TimeRange { From = Horizon + LifetimeAtDoubleSpeedMs, To = _lastTime };
        }
    }

    /// <summary>What was sent before the time was set back may have lost its receipt to the horizon of then.</summary>
    public ulong HorizonFor(ulong sentAt) => sentAt < Catalog.RewoundAt ? Math.Max(Horizon, Catalog.FormerHorizon) : Horizon;

    public void Rewind(LogTime now)
    {
        ClockReturn.NoteRewind(this, _lastTime, now.UnixMilliseconds);
        _lastTime = Math.Min(_lastTime, now.UnixMilliseconds);
        ChangeCatalog().RepairFrom = ClockRepair.Start;
        Catalog.HorizonSkip = null;
        if (Horizon > now.UnixMilliseconds)
        {
            Catalog.FormerHorizon = Math.Max(Catalog.FormerHorizon, Horizon);
            Catalog.RewoundAt = now.UnixMilliseconds + ClockSkew.MaxMs;
            Horizon = now.UnixMilliseconds;
        }
    }

    public byte[] EncodeClocks()
    {
        byte[] clocks = new byte[ClocksBytes];
        BinaryPrimitives.WriteUInt128BigEndian(clocks, new UInt128(Clock, Horizon));
        BinaryPrimitives.WriteUInt128BigEndian(clocks.AsSpan(16), new UInt128(_lastTime, (ulong)FeedBytes));
        return clocks;
    }

    public void RaiseClock(ulong clock) => Clock = Math.Max(Clock, clock);

    public void RaiseClocks(ReadOnlySpan<byte> clocks)
    {
        RaiseClock(BinaryPrimitives.ReadUInt64BigEndian(clocks));
        Horizon = Math.Max(Horizon, BinaryPrimitives.ReadUInt64BigEndian(clocks[8..]));
        _lastTime = Math.Max(_lastTime, BinaryPrimitives.ReadUInt64BigEndian(clocks[16..]));
    }

    public void Save()
    {
        Store.PutOwned([(byte)EntityTable.Clocks], EncodeClocks());
        _queues?.Save();
        if (_isCatalogChanged)
        {
            _isCatalogChanged = false;
            Put([(byte)EntityTable.Catalog], Catalog);
        }
    }

    public TypeRow? FindType(ReadOnlySpan<byte> entity)
    {
        for (int i = 0; i < Catalog.Rows.Count; i++)
        {
            if (Catalog.Rows[i].Name.Span.SequenceEqual(EntityRequests.TypeOf(entity)))
            {
                return Catalog.Rows[i];
            }
        }

        return null;
    }

    public Catalog ChangeCatalog()
    {
        _isCatalogChanged = true;
        return Catalog;
    }

    public TypeRow ChangeType(ReadOnlySpan<byte> entity)
    {
        _isCatalogChanged = true;
        if (FindType(entity) is not { } type)
        {
            Catalog.Rows.Add(type = new TypeRow { Name = ByteString.CopyFrom(EntityRequests.TypeOf(entity)) });
        }

        return type;
    }

    /// <summary>This shard's row for a type of another catalog.</summary>
    public TypeRow ChangeType(TypeRow other) => ChangeType(IndexRows.PrefixOf(other).Span);

    public EntityRow RowOf(ReadOnlySpan<byte> entity) => Rows.Read(entity);

    /// <summary>A clock after which no transaction of several shards has changed an entity of the type.</summary>
    public ulong LastDecided(ReadOnlySpan<byte> entity) =>
        FindType(entity) is { } type ? _lastDecided.GetValueOrDefault(type, _openedAt) : _openedAt;

    public void NoteDecided(ReadOnlySpan<byte> entity)
    {
        if (FindType(entity) is { } type)
        {
            _lastDecided[type] = Clock;
        }
    }

    public T? Find<T>(ReadOnlySpan<byte> key, MessageParser<T> parser)
        where T : class, IMessage<T> => Store.TryGet(key, out ReadOnlyMemory<byte> value) ? parser.ParseFrom(value.Span) : null;

    public void Put(ReadOnlySpan<byte> key, IMessage value) => Store.PutOwned(key, EntityRequests.Encode(value));

    public StoreCursor Scan(EntityTable table) => Store.Scan([(byte)table], [(byte)(table + 1)]);

    /// <summary>Counts again, after keys have arrived or left.</summary>
    public void Recount()
    {
        foreach (Feature feature in Feature.All)
        {
            feature.Recount(this);
        }
    }
}
