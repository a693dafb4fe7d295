using System.IO.Hashing;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>Reads all that the entities of one shard of a backup own beside their states.</summary>
internal sealed class OwnedContents
{
    private readonly EntityTables _tables;
    private readonly ApplyContext _context;
    private readonly Dictionary<ByteString, List<DeadRow>> _letters = [];

    // A hash of the key of each receipt that expires.
    private readonly HashSet<UInt128> _expiring = [];

    /// <param name="prefix">Of the entities that will be asked for.</param>
    public OwnedContents(EntityTables tables, ApplyContext context, ByteString prefix)
    {
        _tables = tables;
        _context = context;
        for (StoreCursor row = tables.Scan(EntityTable.DeadLetters); row.MoveNext();)
        {
            if (EntityKeys.EntityOf(row.Key).StartsWith(prefix.Span))
            {
                AddLetter(row.Key, DeadRow.Parser.ParseFrom(row.Value));
            }
        }

        for (StoreCursor row = tables.Scan(EntityTable.Sweeps); row.MoveNext();)
        {
            if (EntityKeys.EntityOf(row.Key).StartsWith(prefix.Span))
            {
                _expiring.Add(HashOf(EntityKeys.EntityOf(row.Key), EntityKeys.NameOf(row.Key)));
            }
        }
    }

    public IEnumerable<ByteString> OwnersOfLetters => _letters.Keys;

    /// <summary>Null if the entity owns nothing that a put-back would bring back.</summary>
    public BackupEntity? Read(ByteString key)
    {
        EntityRow row = EntityQueries.WithoutCallers(_tables.RowOf(key.Span), key.Span);
        List<DeadRow> letters = _letters.GetValueOrDefault(key) ?? [];
        ILookup<bool, TimerRow> timers = TimerRows.ReadAll(_tables, key.Span).Concat(ArrivingTimers.Read(_tables, key))
            .Select(timer => Carried(key, timer, letters))
            .ToLookup(static timer => StepItems.Timers.Contains(timer.Name));
        OwnedRow[] owed =
        [
            .. ReadPending(key).Select(static item => new OwnedRow { Pending = item }),
            .. letters.OrderBy(static each => each.Item.Order).Select(static each => new OwnedRow { Letter = each }),
        ];

        // A gather precedes its questions, and a timer its letter.
        var work = new OwnedWork
        {
            Rows =
            {
                timers[true].Select(static timer => new OwnedRow { Timer = timer }),
                ReadPlain(EntityTable.Receipts, key),
                ReadPlain(EntityTable.Gathers, key),
                ReadStepAnswers(key),
                owed,
            },
        };
        if (row.Version == 0)
        {
            Tombstone? erasure = Tombstones.Find(_tables, key.Span);
            if (work.Rows.Count == 0 || (erasure is not null && (erasure.IsRepeated || owed is [])))
            {
                return null;
            }

            row.LastErasure = erasure?.Clock ?? 0;
        }

        return new BackupEntity(row, new EntityContents([.. ReadCollections(row)], [.. timers[false]], work));
    }

    private static UInt128 HashOf(ReadOnlySpan<byte> entity, ReadOnlySpan<byte> receipt) =>
        XxHash128.HashToUInt128([.. entity, 0, .. receipt]);

    /// <summary>It keeps its cause, so that a second firing gives its calls the keys of the first.</summary>
    private static TimerRow Carried(ByteString key, TimerRow timer, List<DeadRow> letters) => new()
    {
        Name = timer.Name,
        Message = timer.Message,
        Due = timer.Due,
        PeriodMs = timer.PeriodMs,
        Schedule = timer.Schedule,
        FirstDue = timer.FirstDue,
        Cause = EffectIds.CauseOf(key.Span, timer),
        IsDead = timer.IsDead && letters.Exists(letter => letter.Item.Call.Origin?.TimerToken == timer.Token),
    };

    private void AddLetter(ReadOnlySpan<byte> key, DeadRow letter)
    {
        ByteString owner = ByteString.CopyFrom(EntityKeys.EntityOf(key));
        if (HeldCalls.IsLetter(letter) || OwnedRows.OutlastsPutBack(letter.Item)
            || ReplacementJobs.IsUndone(_tables, owner.Span, letter.Item))
        {
            return;
        }

        letter = DeadLetterErasures.IsOfErased(_tables, key, letter) ? DeadLetterErasures.Erase(letter) : letter;
        if (!_letters.TryAdd(owner, [letter]))
        {
            _letters[owner].Add(letter);
        }
    }

    private IEnumerable<CollectionEdits> ReadCollections(EntityRow row) =>
        row.Collections.Select(stored => new CollectionEdits
        {
            Name = stored.Name,
            IsList = stored.IsList,
            Items = { ItemRows.ReadAll(_tables, row.Key, stored) },
        });

    /// <summary>The entity's own lane comes first, because a call that is ending adds its answer to that.</summary>
    private IEnumerable<OwedItem> ReadPending(ByteString key)
    {
        IEnumerable<OwedItem> items = OwedListing.ReadPendingOf(_tables, key)
            .Where(static item => item.Call.Origin is null && !OwnedRows.OutlastsPutBack(item))
            .OrderBy(item => item.Queue != OwedQueues.Messages || item.Call.Key != key);
        foreach (OwedItem item in items)
        {
            OwedItem carried = OwnedRows.Carried(item);
            carried.AfterErasure = ErasedWork.MarkOf(_tables, key.Span, item);

            // Its receiver's receipt is put back with a new age. One that had expired by then stays unknown.
            bool isTooOld = item.Queue == OwedQueues.Messages
                && item.SentAt + ReceiptRules.KeyLifetimeMs < _context.Time.UnixMilliseconds;
            carried.SentAt = isTooOld ? item.SentAt : 0;
            yield return carried;

            foreach (OwedItem answer in item.UnsentAnswers is null ? [] : HeldAnswers.ReadRest(_tables, _context, item))
            {
                yield return answer;
            }
        }
    }

    private List<OwnedRow> ReadPlain(EntityTable table, ByteString key)
    {
        List<OwnedRow> rows = [];
        byte[] prefix = EntityKeys.Owned(table, key.Span, []);
        for (StoreCursor row = _tables.Store.Scan(prefix, KeyBounds.After(prefix)); row.MoveNext();)
        {
            ReadOnlySpan<byte> name = row.Key[prefix.Length..];
            if (table != EntityTable.Receipts || !OwnedRows.OutlastsPutBack(name))
            {
                var plain = new PlainRow
                {
                    Table = (uint)table,
                    Name = ByteString.CopyFrom(name),
                    Value = ByteString.CopyFrom(row.Value),
                    Expires = table == EntityTable.Receipts && _expiring.Contains(HashOf(key.Span, name)),
                };
                rows.Add(new OwnedRow { Plain = plain });
            }
        }

        return rows;
    }

    private IEnumerable<OwnedRow> ReadStepAnswers(ByteString key)
    {
        if (_tables.Store.TryGet(StepsFeature.KeyOf(key.Span), out ReadOnlyMemory<byte> value))
        {
            var plain = new PlainRow { Table = (uint)EntityTable.StepAnswers, Value = ByteString.CopyFrom(value.Span) };
            yield return new OwnedRow { Plain = plain };
        }
    }
}
