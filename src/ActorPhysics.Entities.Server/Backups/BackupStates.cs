using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>An entity in a backup.</summary>
/// <param name="Row">With its key. Its version is 0 if the entity had no state, but work or receipts.</param>
internal sealed record BackupEntity(EntityRow Row, EntityContents Contents);

/// <summary>Reads stored entities from a backup, without the application's code.</summary>
internal sealed class BackupStates
{
    private readonly ByteString _prefix;
    private readonly bool _isWholeKey;
    private readonly Action<BackupEntity> _onEntity;
    private readonly HashSet<ByteString> _seen = [];
    private readonly List<BackupEntity> _moving = [];
    private readonly BackupTransactions _transactions = new();

    // Those that a prepared transaction has written, as they are without it and with it. Only the last shard tells which counts.
    private readonly List<(TransactionId Writer, BackupEntity Entity, bool IsAfter)> _undecided = [];
    private readonly Dictionary<ByteString, TransactionId> _writersInShard = [];

    private ApplyContext _context;

    private BackupStates(ByteString prefix, bool isWholeKey, Action<BackupEntity> onEntity)
    {
        _prefix = prefix;
        _isWholeKey = isWholeKey;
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

        return states.PassTheRest();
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
        _context = BackupShards.FinishRemovals(shard);
        _transactions.Add(shard);
        _writersInShard.Clear();
        foreach (PreparedPart part in shard.Transactions?.Prepared ?? [])
        {
            foreach (SpaceKey key in part.Written.Where(key => IsWanted(key.Bytes)))
            {
                _writersInShard[ByteString.CopyFrom(key.Bytes)] = part.Id.Transaction;
            }
        }
    }

    private bool IsWanted(ReadOnlySpan<byte> entity) =>
        entity.StartsWith(_prefix.Span) && (!_isWholeKey || entity.Length == _prefix.Length);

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
        BackupShards.FinishRemovals(shard);
        var contents = new OwnedContents(((EntityMachine)shard.Machine).Tables, _context, _prefix);
        foreach ((ByteString key, TransactionId writer) in _writersInShard)
        {
            if (contents.Read(key) is { } entity)
            {
                _undecided.Add((writer, entity, IsAfter: true));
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
        if (_seen.Add(entity.Row.Key))
        {
            _onEntity(entity);
        }
    }

    private void ReadRows(EntityMachine machine, Action<BackupEntity> onEntity)
    {
        var contents = new OwnedContents(machine.Tables, _context, _prefix);
        foreach (ByteString key in Owners().Union(contents.OwnersOfLetters.Where(key => IsWanted(key.Span))))
        {
            if (contents.Read(key) is { } entity)
            {
                onEntity(entity);
            }
        }

        IEnumerable<ByteString> Owners() =>
            RewindListing.ReadOwners(machine.Tables, _prefix, _prefix.ToByteArray())
                .TakeWhile(key => IsWanted(key.Span));
    }
}
