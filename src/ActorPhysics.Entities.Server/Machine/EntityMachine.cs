using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Transit;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.Prefetching;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>The built-in machine <c>entities</c>. It stores the outcomes of handlers, and runs no user code. See docs/design/entities.md.</summary>
internal sealed class EntityMachine(StateStore store, Func<ulong>? testClock = null)
    : ICopyingMachine, ITransactionalStateMachine, IPayloadValidator, IQuotaAware<ReadOnlySpan<byte>>, ITimedMachine, ICanonicalState,
        IVersioned<ReadOnlySpan<byte>, ReadOnlySpan<byte>>, IOwingMachine, IRestoreAware, IRangeAware, IPrefetchable, IErasingMachine
{
    // Caches a little of the store, so it is dropped whenever keys arrive in bulk.
    private EntityTables? _tables;
    private StoredQueues? _queues;
    private long _formerRevisions;
    private LogTime _timeOfQuery;

    public static StateMachineDefinition Definition { get; } = StateMachineDefinition.BuiltInOnStore(
        EntityEnvelope.Name, EntityVersions.Release07, store => new EntityMachine(store));

    public EntityTables Tables => _tables ??= new EntityTables(store) { TestClock = testClock };

    public int CopyVersion => EntityVersions.Release05;

    public RowTransit Transit => Tables.Transit;

    public long? SizeBytes => store.SizeBytes;

    /// <inheritdoc cref="Lanes.Revision"/>
    public long OwedRevision => _formerRevisions + (_tables?.Lanes.Revision ?? 0);

    public ErasureStatus Erasures => new(Tables.Clock, Tables.Catalog.LastErasure, new LogTime(Tables.Catalog.RemovedAt))
    {
        Pending = Tables.Queues.Rows.Sum(queue => queue.OfErased) + (Tables.Erasures.IsEmpty ? 0 : 1),
        IsMoving = !Transit.IsIdle,
        Revision = (Transit.Revision, Tables.Removals),
    };

    public LogTime NextDue
    {
        get
        {
            ulong earliest = ulong.MaxValue;
            foreach (Feature feature in Feature.All)
            {
                earliest = Math.Min(earliest, feature.NextDue(Tables));
            }

            return new LogTime(earliest);
        }
    }

    /// <summary>
    /// The horizon takes a jump of the clock for an outage, so a test would never see an idempotency key expire. With a test's clock, in Unix
    /// milliseconds, keys expire by that instead. Replicas would disagree about it, so it is only for a sole node in memory.
    /// </summary>
    public static StateMachineDefinition OnTestClock(Func<ulong> clock) =>
        new(Definition.Name, Definition.Version, () => new EntityMachine(new StateStore(), clock))
        {
            CreateOnStore = store => new EntityMachine(store, clock),
            VerifiesSnapshots = false,
            IsBuiltIn = true,
        };

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (!EntityRequests.TryRead(command, isQuery: false, out EntityRequest? request)
            || (context.MachineVersion < Definition.Version && context.MachineVersion < EntityRequests.VersionOf(request)))
        {
            return Refused(result);
        }

        if (request.PutBackStep is { } step)
        {
            if (!PutBackSteps.IsValid(step))
            {
                return Refused(result);
            }

            PutBackSteps.Apply(Tables, context, request.Key, step).WriteTo(result);
            return MachineOutcome.Done;
        }

        Verdict verdict = request switch
        {
            { Commit: { } commit } when context.IsDecided && LaterErasures.TryCommitOvertaken(Tables, context, request.Key, commit) => Verdict.Done,
            { Commit: { } commit } => EntityCommands.Commit(Tables, context, request.Key, commit),
            { Close: { } message } => EntityCommands.Close(Tables, context, request.Key, message, request.CloseReason),
            { EraseResult: { } link } => TransactionResults.Erase(Tables, context, request.Key, link),
            { GateMessage: { } message } => GateMessages.Apply(Tables, context, request.Key, message),
            { PutBackPage: { } page } => PutBacksFeature.Apply(Tables, context, request.Key.Span, page),
            { Resend: { } order } => KeptRepeatsFeature.Resend(Tables, context, request.Key.Span, order),
            _ => OutboxWorkFeature.Answer(Tables, context, request.Key, request.Answer),
        };
        if (verdict == Verdict.Done && request.Close is { } closed && KeptLetters.IsClosedByErased(Tables, context, request.Key.Span, closed))
        {
            result.Write([(byte)verdict, KeptLetters.ClosedByErased]);
            return MachineOutcome.Done;
        }

        return verdict == Verdict.Unspecified ? Refused(result) : Done(verdict, result);
    }

    public int VersionOfCommand(ReadOnlySpan<byte> command) =>
        EntityRequests.TryRead(command, isQuery: false, out EntityRequest? request) ? EntityRequests.VersionOf(request) : 1;

    public int VersionOfQuery(ReadOnlySpan<byte> query) =>
        TryGetQueryKey(query, out ReadOnlySpan<byte> key) && !EntityEnvelope.ScopeOf(key).IsEmpty
            ? EntityVersions.Release07
            : 1;

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer)
    {
        if (!EntityRequests.TryRead(query, isQuery: true, out EntityRequest? request))
        {
            return Refused(answer);
        }

        if (request.Check is { } commit)
        {
            return Done(EntityCommands.Check(Tables, request.Key.Span, Tables.Rows.ReadHead(request.Key.Span), commit), answer);
        }

        IMessage message = EntityQueries.Answer(Tables, request);
        if (request.Scan is { IsCheck: true })
        {
            message = ScanRules.ToCheck((ScanPage)message);
        }
        else if (message is ScanPage page)
        {
            page.Time = _timeOfQuery.UnixMilliseconds;
            page.Clock = Tables.Clock;
            page.LastDecided = Tables.LastDecided(request.Scan.Prefix.Span);
        }

        message.WriteTo(answer);
        return MachineOutcome.Done;
    }

    public void BeforeQuery(LogTime now) => _timeOfQuery = now;

    public void OnEntryOfTime(in ApplyContext context)
    {
        foreach (Feature feature in Feature.All)
        {
            feature.Step(Tables, context);
        }

        // Earlier versions saved only after a step that changed something.
        if (context.MachineVersion >= EntityVersions.Release04)
        {
            Tables.Save();
        }
    }

    public void OnTimeRewound(LogTime now)
    {
        Tables.Rewind(now);
        Tables.Save();
    }

    /// <summary>A former cluster may have done what the shard owes.</summary>
    public void OnRestored(int machineVersion)
    {
        if (machineVersion >= EntityVersions.Release04)
        {
            RewindsFeature.NoteRestore(Tables);
            Tables.Save();
        }
    }

    public void OnVersionRaised(int former, int current, LogTime now)
    {
        if (former is >= EntityVersions.Release04 and < EntityVersions.Release06 && current >= EntityVersions.Release06)
        {
            ShardHeadStarts.NoteUpgrade(Tables, now);
            Tables.Save();
        }

        if (former == EntityVersions.Release06 && current > former)
        {
            StepRequestsFeature.BeginRemoval(Tables);
            Tables.Save();
        }
    }

    public UntracedPage FindUntraced(ByteString from) => UntracedFeature.Find(Tables, from);

    public bool IsRemoving(ulong clock) => Array.Exists(Feature.All, feature => feature.IsRemoving(Tables, clock));

    public void EraseAgain(ReplicatedState shard, ReadOnlySpan<byte> erasures, GroupId taker) =>
        LaterErasures.Repeat(shard, Tables, erasures, taker);

    public void EraseArrived(KeyOwnership keys, GroupId self, LogTime now) => LaterErasures.RepeatArrived(Tables, keys, self, now);

    public IEnumerable<(string Key, string Reason)> ReadUnfinishedErasures() => UnfinishedErasures.Read(Tables);

    public IStoredQueues? QueuesAt(int machineVersion) =>
        machineVersion >= EntityVersions.Release04 ? _queues ??= new StoredQueues(this) : null;

    public bool KeepsImportHoldAt(int machineVersion) => machineVersion >= EntityVersions.Release06;

    public IReadOnlyList<(SpaceKey Owner, EmittedEffect Effect)> TakeDueEffects(LogTime now) => OutboxWorkFeature.TakeDueTimers(Tables, now);

    public IReadOnlyList<QueueStatus> ReadQueues(LogTime now) => OwedListing.ReadQueues(Tables, now);

    public IEnumerable<OutboundEffect> ReadPending(string queue) => OwedListing.ReadPending(Tables, queue);

    public IEnumerable<DeadEffect> ReadDead() => OwedListing.ReadDead(Tables);

    public WaitingPage ReadWaiting(HoldRules rules, ByteString? from) => RewindListing.ReadWaiting(Tables, rules, from);

    public DeadLetterChange ChangeDead(
        DeadLetterFilter filter, DeadLetterAction action, EffectId? after, LogTime now, int machineVersion)
    {
        bool keepsOrder = machineVersion >= EntityVersions.Release07;
        return new LetterChange(Tables, FixedRules.OfLetterChange(now), filter, action, keepsOrder).Apply(after);
    }

    public string? ValidateCommand(ReadOnlySpan<byte> command) => EntityRequests.TryRead(command, isQuery: false, out _) ? null : EntityRequests.Malformed;

    public string? ValidateQuery(ReadOnlySpan<byte> query) => EntityRequests.TryRead(query, isQuery: true, out _) ? null : EntityRequests.Malformed;

    public bool TryGetKey(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> key) => EntityEnvelope.TryGetKey(command, out key);

    public bool TryGetQueryKey(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> key) => EntityEnvelope.TryGetKey(query, out key);

    /// <summary>Under a quota, entities can still shrink, expire and be deleted, and a backlog is worked off.</summary>
    public bool MayGrow(ReadOnlySpan<byte> command) =>
        EntityRequests.TryRead(command, isQuery: false, out EntityRequest? request)
        && (request.PutBackStep?.Page is not null
            || request.PutBackPage is { Items: not null } or { StagedTimers.Count: > 0 }
            || request.Commit?.Outcomes.Any(outcome => Backpressure.MayGrow(outcome, Tables.RowOf(request.Key.Span).State.Length)) == true);

    public IReplicatedStateMachine Fork() => Fork(out _);

    public IReplicatedStateMachine Fork(out StateStore forked)
    {
        // Opening the tables hides the rows of other shards, which the fork must inherit.
        forked = Tables.Store.Fork();
        return new EntityMachine(forked, testClock) { _tables = new EntityTables(forked, Tables) { TestClock = testClock } };
    }

    public string? ObjectionIn(ReadOnlySpan<byte> command, ReadOnlySpan<byte> result) => result is [(byte)Verdict.Done] ? null : "The entity has changed.";

    public bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key) =>
        EntityEnvelope.TryGetLockedPrefix(query, out ReadOnlySpan<byte> prefix) && key.StartsWith(prefix);

    bool ITransactionalStateMachine.PassesLaterLocks(ReadOnlySpan<byte> query) =>
        !TryGetQueryKey(query, out _) || EntityEnvelope.TryGetLockedPrefix(query, out _);

    ReadOnlySpan<byte> ITransactionalStateMachine.ScopeOf(ReadOnlySpan<byte> key) => EntityEnvelope.ScopeOf(key);

    /// <summary>
    /// Earlier versions voted by a trial, in which one command's expiries could change another's verdict.
    /// </summary>
    byte[]? ITransactionalStateMachine.ForeseeResult(in ApplyContext context, ReadOnlySpan<byte> command) =>
        context.MachineVersion >= EntityVersions.Release07
        && EntityRequests.TryRead(command, isQuery: false, out EntityRequest? request) && request.Commit is { } commit
        && EntityCommands.WillCommit(Tables, request.Key.Span, commit)
            ? [(byte)Verdict.Done]
            : null;

    public IStateCapture Capture() => store.Capture();

    public void Restore(Stream snapshot)
    {
        store.Restore(snapshot);
        DropTables();
    }

    public IStateCapture Partition(KeyRange range, ShardingKind kind)
    {
        byte[] clocks = Tables.EncodeClocks();
        byte[] catalog = new Catalog(Tables.Catalog) { EpochGaps = Tables.EpochGaps.Stored }.ToByteArray();
        IStateCapture keys;
        if (Transit.Moving is null)
        {
            keys = store.Partition(
                key => range.Contains(kind, EntityLayout.Instance.OwnerOf(key)), from: [EntityKeys.FirstMovingTable]);
            Tables.Recount();
        }
        else
        {
            keys = new StateStore().Capture();
            ((RowCounts)Transit.Counts).ReplaceThoseOf(Tables);
        }

        Tables.Save();
        return new Part(clocks, catalog, keys);
    }

    /// <summary>The rows that the shard has handed out and still keeps, for reading. Its counts are not theirs.</summary>
    public EntityMachine Departed()
    {
        HiddenRows staying = Transit.Moving! with { IsInverted = true };
        var departed = new EntityMachine(store.Fork());
        departed.Tables.Store.Hidden = staying;
        return departed;
    }

    public void Absorb(Stream part) => Absorb(part, KeyRange.All, machineVersion: 1);

    public void Absorb(Stream part, KeyRange range, int machineVersion)
    {
        using var reader = new BinaryReader(part, Encoding.UTF8, leaveOpen: true);
        byte[] clocks = reader.ReadBytes(EntityTables.ClocksBytes);
        Catalog catalog = Catalog.Parser.ParseFrom(reader.ReadBytes(reader.ReadInt32()));
        Tables.EpochGaps.Join(Tables.Clock, catalog.EpochGaps, BinaryPrimitives.ReadUInt64BigEndian(clocks));
        Tables.RaiseClocks(clocks);
        if (machineVersion >= EntityVersions.Release06)
        {
            FeedCliffs.Join(Tables, catalog, range);
        }

        foreach (Feature feature in Feature.All)
        {
            feature.OnMerge(Tables, catalog);
        }

        store.Absorb(part);
        if (Transit.Moving is null)
        {
            Tables.Recount();
        }
        else
        {
            ((RowCounts)new Arrival(Transit).Finish()).AddTo(Tables);
        }

        Tables.Save();
        DropTables();
    }

    public SpaceKey? MiddleKey(KeyRange range)
    {
        StoreCursor cursor = Tables.Scan(EntityTable.Entities);
        long before = Tables.Catalog.Rows.Sum(type => type.Entities) / 2;
        for (long passed = 0; before > 0 && cursor.MoveNext(); passed++)
        {
            if (passed == before)
            {
                return new SpaceKey([.. EntityLayout.Instance.OwnerOf(cursor.Key)]);
            }
        }

        return null;
    }

    private void DropTables()
    {
        _formerRevisions = OwedRevision + 1;
        _tables = null;
    }

    private static MachineOutcome Done(Verdict verdict, IBufferWriter<byte> output)
    {
        output.Write([(byte)verdict]);
        return MachineOutcome.Done;
    }

    private static MachineOutcome Refused(IBufferWriter<byte> output)
    {
        Encoding.UTF8.GetBytes(EntityRequests.Malformed, output);
        return MachineOutcome.Refused;
    }

    private sealed class Part(byte[] clocks, byte[] catalog, IStateCapture keys) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            using var writer = new BinaryWriter(output, Encoding.UTF8, leaveOpen: true);
            writer.Write(clocks);
            writer.Write(catalog.Length);
            writer.Write(catalog);
            keys.WriteTo(output);
        }

        public void Dispose() => keys.Dispose();
    }
}
