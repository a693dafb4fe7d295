using System.Buffers;
using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Actors.StateMachines.BuiltIn;

/// <summary>
/// The built-in ordered key-value map: put, get, delete, compare-and-set, add, range; each key with the version of its last write. Captures
/// share the tree, so they cost nothing until keys change.
/// <para>A key that came from another group keeps the version that it had there: versions of one key rise within a group, not across groups.</para>
/// </summary>
internal sealed class KvMachine : IPartitionedStateMachine, ITransactionalStateMachine, IPayloadValidator, ICanonicalState, IQuotaAware<ReadOnlySpan<byte>>
{
    private const int LongestNumberBytes = 20;
    private const int MaxDetachedBytes = 4 * 1024 * 1024;

    private KvPageReader _pages = new();
    private CowTree<KvValue> _tree = new();
    private long _bytes;

    // The size of the snapshot in which values may still lie.
    private long _restoredBytes;

    public static StateMachineDefinition Definition { get; } = new("kv", 1, () => new KvMachine()) { VerifiesSnapshots = false };

    public long? SizeBytes => _bytes;

    public bool MayGrow(ReadOnlySpan<byte> command) =>
        KvRequest.TryRead(command, out KvRequest request, out _) && !request.IsReadOnly && request.Operation != KvOperation.Delete;

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (!KvRequest.TryRead(command, out KvRequest request, out string? refusal))
        {
            return Refuse(refusal, result);
        }

        var version = new ValueVersion(context.Coordinate.Index, context.Ordinal);
        switch (request.Operation)
        {
            case KvOperation.Put:
                Put(request, version, result);
                break;
            case KvOperation.CompareAndSet:
                CompareAndSet(request, version, result);
                break;
            case KvOperation.Add:
                Add(request, version, result);
                break;
            case KvOperation.Delete:
                bool deleted = Remove(request.Key);
                KvResults.Write(result, deleted ? KvOutcome.Deleted : KvOutcome.NotFound, default);
                break;
            default:
                Read(request, result);
                break;
        }

        return MachineOutcome.Done;
    }

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer)
    {
        if (!KvRequest.TryRead(query, out KvRequest request, out string? refusal))
        {
            return Refuse(refusal, answer);
        }

        if (!request.IsReadOnly)
        {
            return Refuse("A kv query is a get or a range.", answer);
        }

        Read(request, answer);
        return MachineOutcome.Done;
    }

    public string? ValidateCommand(ReadOnlySpan<byte> command) => KvRequest.TryRead(command, out _, out string? refusal) ? null : refusal;

    public string? ValidateQuery(ReadOnlySpan<byte> query) => ValidateCommand(query);

    public IStateCapture Capture() => new KvCapture(_tree.Capture());

    public void Restore(Stream snapshot)
    {
        var reader = new KvReader(snapshot);
        _tree = reader.Read();
        _bytes = _restoredBytes = reader.EntryBytes;
    }

    public IReplicatedStateMachine Fork() => new KvMachine { _tree = _tree.Fork(), _bytes = _bytes };

    public bool TryRemember(ReadOnlySpan<byte> key, out object? held)
    {
        held = _tree.TryGet(key, out KvValue value) ? value : null;
        return true;
    }

    public void PutBack(ReadOnlySpan<byte> key, object? held)
    {
        if (held is KvValue value)
        {
            Set(key, value);
        }
        else
        {
            Remove(key);
        }
    }

    public string? ObjectionIn(ReadOnlySpan<byte> command, ReadOnlySpan<byte> result)
    {
        KvRequest.TryRead(command, out KvRequest request, out _);
        return KvResult.OutcomeOf(result) switch
        {
            KvOutcome.AlreadyPresent => $"{KeyText(request)} has a value already.",
            KvOutcome.Mismatch => $"{KeyText(request)} has another value than expected.",
            KvOutcome.Declined => $"{KeyText(request)} is no number, or too low for this.",
            _ => null,
        };
    }

    public bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key) =>
        KvRequest.TryRead(query, out KvRequest request, out _) && request.Operation == KvOperation.Range
        && key.SequenceCompareTo(request.Key) >= 0 && IsWithin(request, key);

    public bool TryGetKey(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> key)
    {
        bool hasKey = KvRequest.TryRead(command, out KvRequest request, out _) && request.Operation != KvOperation.Range;
        key = hasKey ? request.Key : default;
        return hasKey;
    }

    public bool TryGetQueryKey(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> key) => TryGetKey(query, out key);

    public IStateCapture Partition(KeyRange range, ShardingKind kind)
    {
        var part = new CowTree<KvValue>();
        if (range == KeyRange.All)
        {
            (part, _tree, _bytes) = (_tree, part, 0);
            return new KvCapture(part.Capture());
        }

        // An ordered range is one stretch of the tree; hashes lie anywhere.
        ReadOnlySpan<byte> start = kind == ShardingKind.Ordered && range.From is { } from ? from.Key.Bytes : default;
        CowTreeCursor<KvValue> cursor = _tree.Scan(start);
        while (cursor.MoveNext())
        {
            if (range.Contains(kind, cursor.Key))
            {
                part.Set(cursor.Key, cursor.Value);
            }
            else if (kind == ShardingKind.Ordered)
            {
                break;
            }
        }

        CowTreeCursor<KvValue> taken = part.Scan(default);
        while (taken.MoveNext())
        {
            Remove(taken.Key);
        }

        return new KvCapture(part.Capture());
    }

    public void Absorb(Stream part)
    {
        if (_tree.Count == 0)
        {
            Restore(part);
            return;
        }

        CowTree<KvValue> added = new KvReader(part).Read();
        int together = _tree.Count + added.Count;
        for (CowTreeCursor<KvValue> cursor = added.Scan(default); cursor.MoveNext();)
        {
            Set(cursor.Key, cursor.Value);
        }

        if (_tree.Count != together)
        {
            throw new InvalidDataException($"{together - _tree.Count} keys of the part are in the map already.");
        }
    }

    public SpaceKey? MiddleKey(KeyRange range)
    {
        int count = CountTo(range, int.MaxValue, out _);
        return count > 1 && CountTo(range, count / 2, out byte[]? key) > 0 && key is not null ? new SpaceKey([.. key]) : null;
    }

    /// <summary>Walks so many keys of an ordered range and yields the next one. Returns how many it met.</summary>
    private int CountTo(KeyRange range, int most, out byte[]? next)
    {
        next = null;
        int met = 0;
        CowTreeCursor<KvValue> cursor = _tree.Scan(range.From is { } from ? from.Key.Bytes : default);
        while (cursor.MoveNext() && range.Contains(ShardingKind.Ordered, cursor.Key))
        {
            if (met == most)
            {
                next = cursor.Key.ToArray();
                break;
            }

            met++;
        }

        return met;
    }

    private void Set(ReadOnlySpan<byte> key, KvValue value) =>
        _bytes += value.EntryBytes(key.Length) - (_tree.Exchange(key, value, out KvValue former) ? former.EntryBytes(key.Length) : 0);

    private bool Remove(ReadOnlySpan<byte> key)
    {
        if (!_tree.TryGet(key, out KvValue former))
        {
            return false;
        }

        _tree.Remove(key);
        _bytes -= former.EntryBytes(key.Length);
        if (_bytes < Math.Min(_restoredBytes / 2, MaxDetachedBytes))
        {
            DetachFromSnapshot();
        }

        return true;
    }

    /// <summary>Copies the few values that are left. One of them would keep the whole snapshot open, and its disk space taken.</summary>
    private void DetachFromSnapshot()
    {
        var copy = new CowTree<KvValue>();
        for (CowTreeCursor<KvValue> cursor = _tree.Scan(default); cursor.MoveNext();)
        {
            KvValue value = cursor.Value;
            value.Load(_pages);
            copy.Set(cursor.Key, value);
        }

        (_tree, _pages, _restoredBytes) = (copy, new KvPageReader(), 0);
    }

    private void Put(in KvRequest request, ValueVersion version, IBufferWriter<byte> result)
    {
        if (request.IfAbsent && _tree.TryGet(request.Key, out KvValue present))
        {
            KvResults.Write(result, KvOutcome.AlreadyPresent, present.Version, _pages.BytesOf(present));
            return;
        }

        Set(request.Key, new KvValue(request.Value.ToArray(), version));
        KvResults.Write(result, KvOutcome.Stored, version);
    }

    private void CompareAndSet(in KvRequest request, ValueVersion version, IBufferWriter<byte> result)
    {
        bool found = _tree.TryGet(request.Key, out KvValue present);
        bool matches = request.ExpectsValue ? found && request.Expected.SequenceEqual(_pages.BytesOf(present)) : !found;
        if (matches)
        {
            Set(request.Key, new KvValue(request.Value.ToArray(), version));
            KvResults.Write(result, KvOutcome.Stored, version);
        }
        else if (found)
        {
            KvResults.Write(result, KvOutcome.Mismatch, present.Version, _pages.BytesOf(present));
        }
        else
        {
            KvResults.Write(result, KvOutcome.Mismatch, default);
        }
    }

    private void Add(in KvRequest request, ValueVersion version, IBufferWriter<byte> result)
    {
        KvRequest.TryReadNumber(request.Value, out long amount);
        long least = request.ExpectsValue && KvRequest.TryReadNumber(request.Expected, out long told) ? told : long.MinValue;
        bool found = _tree.TryGet(request.Key, out KvValue present);
        long number = 0;
        bool isNumber = !found || KvRequest.TryReadNumber(_pages.BytesOf(present), out number);
        Int128 sum = (Int128)number + amount;
        if (isNumber && sum >= least && sum <= long.MaxValue)
        {
            byte[] text = new byte[LongestNumberBytes];
            Utf8Formatter.TryFormat((long)sum, text, out int bytes);
            byte[] written = text[..bytes];
            Set(request.Key, new KvValue(written, version));
            KvResults.Write(result, KvOutcome.Stored, version, written);
        }
        else if (found)
        {
            KvResults.Write(result, KvOutcome.Declined, present.Version, _pages.BytesOf(present));
        }
        else
        {
            KvResults.Write(result, KvOutcome.Declined, default);
        }
    }

    private void Read(in KvRequest request, IBufferWriter<byte> answer)
    {
        if (request.Operation == KvOperation.Range)
        {
            Range(request, answer);
            return;
        }

        ref KvValue found = ref _tree.Find(request.Key);
        if (Unsafe.IsNullRef(ref found))
        {
            KvResults.Write(answer, KvOutcome.NotFound, default);
            return;
        }

        found.Load(_pages);
        KvResults.Write(answer, KvOutcome.Found, found.Version, _pages.BytesOf(found));
    }

    private void Range(in KvRequest request, IBufferWriter<byte> answer)
    {
        KvResults.BeginRange(answer);
        ReadOnlySpan<byte> from = request.Key.SequenceCompareTo(request.Prefix) >= 0 ? request.Key : request.Prefix;
        uint limit = Math.Min(request.Limit == 0 ? KvLimits.DefaultRangeItems : request.Limit, KvLimits.MaxRangeItems);
        uint items = 0;
        int bytes = 0;
        bool more = false;
        CowTreeCursor<KvValue> cursor = _tree.Scan(from);
        while (cursor.MoveNext() && IsWithin(request, cursor.Key))
        {
            if (items == limit || bytes >= KvLimits.MaxRangeBytes)
            {
                more = true;
                break;
            }

            ref readonly KvValue value = ref cursor.Value;
            ReadOnlySpan<byte> found = _pages.BytesOf(value);
            KvResults.WriteItem(answer, cursor.Key, value.Version, found);
            items++;
            bytes += cursor.Key.Length + found.Length;
        }

        KvResults.EndRange(answer, more);
    }

    /// <summary>Whether a key at or above the lower bound still belongs; once one does not, no later one does.</summary>
    private static bool IsWithin(in KvRequest request, ReadOnlySpan<byte> key) =>
        (request.To.IsEmpty || key.SequenceCompareTo(request.To) < 0) && key.StartsWith(request.Prefix);

    private static string KeyText(in KvRequest request) => $"'{Encoding.UTF8.GetString(request.Key)}'";

    private static MachineOutcome Refuse(string refusal, IBufferWriter<byte> output)
    {
        output.Write(Encoding.UTF8.GetBytes(refusal));
        return MachineOutcome.Refused;
    }
}
