using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.PutBacks;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>An entity in a backup.</summary>
/// <param name="Row">With its key. Its version is 0 if the entity was deleted, and only work of it was under way.</param>
/// <param name="Contents">Its maps, lists and timers, and the requests whose answers it waits for.</param>
/// <param name="AwaitsAnswer">Whether an answer, or a message to itself, was on its way or given up that the contents lack.</param>
/// <param name="Clock">See <see cref="UndoneReceipts.ClockOfState"/>.</param>
internal sealed record BackupEntity(EntityRow Row, PutBack Contents, bool AwaitsAnswer, ulong Clock)
{
    /// <summary>Its messages to other entities that were under way, and that the contents lack.</summary>
    public EntityCall[] LostMessages { get; init; } = [];
}

/// <summary>Reads stored entities from a backup, without the application's code.</summary>
internal sealed class BackupStates
{
    private readonly ByteString _prefix;
    private readonly byte[] _first;
    private readonly byte[] _end;
    private readonly Action<BackupEntity> _onEntity;
    private readonly HashSet<ByteString> _seen = [];
    private readonly List<BackupEntity> _moving = [];
    private readonly BackupTransactions _transactions = new();

    // Those that a prepared transaction has written, as they are without it and with it. Only the last shard tells which counts.
    private readonly List<(TransactionId Writer, BackupEntity Entity, bool IsAfter)> _undecided = [];
    private readonly Dictionary<ByteString, TransactionId> _writersInShard = [];

    // Those whose messages under way may go to a shard of release 0.5.0.
    private readonly List<BackupEntity> _senders = [];
    private ExportedHeadStarts _headStarts;
    private bool _hasLegacyShard;
    private bool _isNearUpgrade;

    private BackupStates(ByteString prefix, bool isWholeKey, Action<BackupEntity> onEntity)
    {
        _prefix = prefix;
        _first = EntityKeys.Row(prefix.Span);
        _end = isWholeKey ? [.. _first, 0] : KeyBounds.After(_first);
        _onEntity = onEntity;
    }

    /// <summary>Passes on each entity whose key begins with the prefix, once.</summary>
    /// <param name="isWholeKey">Whether only the entity of exactly that key is wanted.</param>
    /// <returns>The keys of those that a split or merge was moving, so that a restore might give them another state.</returns>
    /// <exception cref="ArgumentException">The backup holds no entities.</exception>
    public static IReadOnlyCollection<ByteString> Read(
        BackupSections backup, ByteString prefix, Action<BackupEntity> onEntity, bool isWholeKey = false)
    {
        var states = new BackupStates(prefix, isWholeKey, onEntity);
        states.ReadShards(backup, onlyKey: isWholeKey ? prefix : null);
        if (isWholeKey && states._undecided.Count > 0)
        {
            // The other parts of its transaction may be in any shard.
            states = new BackupStates(prefix, isWholeKey, onEntity);
            states.ReadShards(backup, onlyKey: null);
        }

        List<ByteString> moving = states.PassTheRest();
        if (states._senders.Count > 0 && (states._hasLegacyShard || isWholeKey))
        {
            UnhandledMessages.Mark(backup, states._senders);
        }

        states._senders.ForEach(onEntity);
        return moving;
    }

    private void ReadShards(BackupSections backup, ByteString? onlyKey)
    {
        var shards = new BackupShards(static _ => { }, (shard, _) => ReadRows(shard, PassUnlessWritten), (keys, _) => ReadRows(keys, _moving.Add))
        {
            OnLoaded = NoteShard,
            OnRead = ReadWritten,
        };
        shards.Read(backup, onlyKey);
    }

    private void NoteShard(ReplicatedState shard)
    {
        _headStarts = new ExportedHeadStarts(shard.MachineVersion, shard.Time);
        _hasLegacyShard |= shard.MachineVersion < EntityVersions.Release06;
        _isNearUpgrade |= UntimedReceipts.IsNearUpgrade(((EntityMachine)shard.Machine).Tables, shard.Time.UnixMilliseconds);
        _transactions.Add(shard);
        _writersInShard.Clear();
        foreach (PreparedPart part in shard.Transactions?.Prepared ?? [])
        {
            foreach (SpaceKey key in part.Written.Where(key => IsWanted(EntityKeys.Row(key.Bytes))))
            {
                _writersInShard[ByteString.CopyFrom(key.Bytes)] = part.Id.Transaction;
            }
        }
    }

    private bool IsWanted(ReadOnlySpan<byte> row) => row.SequenceCompareTo(_first) >= 0 && row.SequenceCompareTo(_end) < 0;

    private void PassUnlessWritten(BackupEntity entity)
    {
        if (_writersInShard.TryGetValue(entity.Row.Key, out TransactionId writer))
        {
            _undecided.Add((writer, entity, IsAfter: false));
        }
        else
        {
            Pass(entity);
        }
    }

    private void ReadWritten(ReplicatedState shard)
    {
        if (_writersInShard.Count == 0)
        {
            return;
        }

        BackupTransactions.CommitAll(shard);
        EntityTables tables = ((EntityMachine)shard.Machine).Tables;
        var letters = new ExportedLetters(tables);
        foreach ((ByteString key, TransactionId writer) in _writersInShard)
        {
            if (tables.RowOf(key.Span) is { Version: not 0 } row)
            {
                _undecided.Add((writer, ReadEntity(tables, EntityQueries.WithoutCallers(row, key.Span), letters), IsAfter: true));
            }
            else if (ReadDeleted(tables, key, letters) is { } deleted)
            {
                _undecided.Add((writer, deleted, IsAfter: true));
            }
        }
    }

    private List<ByteString> PassTheRest()
    {
        foreach ((_, BackupEntity entity, _) in _undecided.Where(each => each.IsAfter == _transactions.HasCommitted(each.Writer)))
        {
            Pass(entity);
        }

        _seen.UnionWith(_undecided.Select(each => each.Entity.Row.Key));
        List<BackupEntity> moving = _moving.FindAll(each => !_seen.Contains(each.Row.Key));
        moving.ForEach(Pass);
        return moving.ConvertAll(each => each.Row.Key);
    }

    private void Pass(BackupEntity entity)
    {
        if (!_seen.Add(entity.Row.Key))
        {
            return;
        }

        if ((_hasLegacyShard || _isNearUpgrade) && UnhandledMessages.AreAnyUnderWay(entity))
        {
            _senders.Add(entity);
        }
        else
        {
            _onEntity(entity);
        }
    }

    private BackupEntity ReadEntity(EntityTables tables, EntityRow row, ExportedLetters letters)
    {
        var contents = new PutBack { Timers = { ExportedTimers.Read(tables, row.Key, _headStarts), ArrivingTimers.Read(tables, row.Key) } };
        foreach (CollectionRow stored in row.Collections)
        {
            IEnumerable<Item> items = ItemRows.ReadAll(tables, row.Key, stored);
            contents.Collections.Add(new CollectionEdits { Name = stored.Name, IsList = stored.IsList, Items = { items } });
        }

        return ReadWork(tables, row, letters, contents);
    }

    private BackupEntity ReadWork(EntityTables tables, EntityRow row, ExportedLetters letters, PutBack contents)
    {
        bool awaitsAnswer = tables.Queues.Rows.Count > 0 && !ExportedRequests.TryReadAll(tables, row.Key, _headStarts, contents);
        ulong nowMs = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        EntityCall[] lost = tables.Queues.Rows.Count == 0 ? [] : ExportedMessages.ReadAll(tables, row.Key, _headStarts, contents, nowMs);
        return new BackupEntity(row, contents, awaitsAnswer || letters.HasOwn(row.Key), UndoneReceipts.ClockOfState(tables, row.Key.Span))
        {
            LostMessages = [.. lost, .. letters.ReadAll(row.Key, _headStarts, contents)],
        };
    }

    /// <summary>Null if it has nothing under way that a put-back would repeat.</summary>
    private BackupEntity? ReadDeleted(EntityTables tables, ByteString key, ExportedLetters letters)
    {
        BackupEntity entity = ReadWork(tables, new EntityRow { Key = key }, letters, new PutBack());
        return entity is { Contents: { Sent.Count: 0, Awaited.Count: 0 }, LostMessages: [], AwaitsAnswer: false } ? null : entity;
    }

    private void ReadRows(EntityMachine machine, Action<BackupEntity> onEntity)
    {
        var letters = new ExportedLetters(machine.Tables);
        for (StoreCursor cursor = machine.Tables.Store.Scan(_first, _end); cursor.MoveNext();)
        {
            if (machine.Tables.Rows.ReadAt(cursor) is { Version: not 0 } row)
            {
                onEntity(ReadEntity(machine.Tables, EntityQueries.WithoutCallers(row, EntityKeys.EntityOf(cursor.Key)), letters));
            }
        }

        IEnumerable<ByteString> deleted = ExportedMessages.FindDeletedSenders(machine.Tables, _prefix)
            .Union(letters.Owners.Where(key => machine.Tables.Rows.ReadHead(key.Span).Version == 0));
        foreach (ByteString key in deleted.Where(key => IsWanted(EntityKeys.Row(key.Span))))
        {
            if (ReadDeleted(machine.Tables, key, letters) is { } sender)
            {
                onEntity(sender);
            }
        }
    }
}
