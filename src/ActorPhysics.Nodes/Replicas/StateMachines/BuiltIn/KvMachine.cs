using System.Buffers;
using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>
/// The built-in ordered key-value map: put, get, delete, compare-and-set, add, range; each key with the version of its last write.
/// <para>A key that came from another group keeps the version that it had there: versions of one key rise within a group, not across groups.</para>
/// </summary>
internal sealed class KvMachine(KvMap map) : IKeySharingMachine, IPayloadValidator, ICanonicalState, IQuotaAware<ReadOnlySpan<byte>>
{
    private const int LongestNumberBytes = 20;

    public static StateMachineDefinition Definition { get; } = new("kv", 1, () => new KvMachine(new KvMemoryMap()))
    {
        VerifiesSnapshots = false,
        CreateOnStore = store => new KvMachine(new KvStoreMap(store)),
        IsBuiltIn = true,
    };

    public long? SizeBytes => map.SizeBytes;

    /// <summary>A quota must not stop the singletons and shards that hold leases, nor keep them from moving.</summary>
    public bool MayGrow(ReadOnlySpan<byte> command) =>
        KvRequest.TryRead(command, out KvRequest request, out _) && !request.IsReadOnly && request.Operation != KvOperation.Delete && !LeaseKeys.ReplacesRecord(request);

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
                bool deleted = map.Remove(request.Key);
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

    public IStateCapture Capture() => map.Capture();

    public void Restore(Stream snapshot) => map.Restore(snapshot);

    public IReplicatedStateMachine Fork() => new KvMachine(map.Fork());

    public bool TryRemember(ReadOnlySpan<byte> key, out object? held)
    {
        held = map.Remember(key);
        return true;
    }

    public void PutBack(ReadOnlySpan<byte> key, object? held)
    {
        if (held is not null)
        {
            map.PutBack(key, held);
        }
        else
        {
            map.Remove(key);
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

    public IStateCapture Partition(KeyRange range, ShardingKind kind) => map.Partition(range, kind);

    public void Absorb(Stream part) => map.Absorb(part);

    public SpaceKey? MiddleKey(KeyRange range)
    {
        int count = CountTo(range, int.MaxValue, out _);
        return count > 1 && CountTo(range, count / 2, out byte[]? key) > 0 && key is not null ? new SpaceKey([.. key]) : null;
    }

    public ImmutableArray<SharedAdd> SharedAddsOf(PartOrder order, SpaceKey[] written, SpaceKey[] read) => KvSharedAdds.Of(order, written, read);

    public long? NumberAt(ReadOnlySpan<byte> key) =>
        !map.TryGet(key, out _, out ReadOnlySpan<byte> value) ? 0 : KvRequest.TryReadNumber(value, out long number) ? number : null;

    public static (long Amount, long AtLeast) OperandsOf(in KvRequest add)
    {
        KvRequest.TryReadNumber(add.Value, out long amount);
        return (amount, add.ExpectsValue && KvRequest.TryReadNumber(add.Expected, out long least) ? least : long.MinValue);
    }

    /// <summary>Walks so many keys of an ordered range and yields the next one. Returns how many it met.</summary>
    private int CountTo(KeyRange range, int most, out byte[]? next)
    {
        next = null;
        int met = 0;
        KvCursor cursor = map.Scan(range.From is { } from ? from.Key.Bytes : default, hint: default);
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

    private void Put(in KvRequest request, ValueVersion version, IBufferWriter<byte> result)
    {
        if (request.IfAbsent && map.TryGet(request.Key, out ValueVersion former, out ReadOnlySpan<byte> present))
        {
            KvResults.Write(result, KvOutcome.AlreadyPresent, former, present);
            return;
        }

        map.Set(request.Key, version, request.Value);
        KvResults.Write(result, KvOutcome.Stored, version);
    }

    private void CompareAndSet(in KvRequest request, ValueVersion version, IBufferWriter<byte> result)
    {
        bool found = map.TryGet(request.Key, out ValueVersion former, out ReadOnlySpan<byte> present);
        bool matches = request.ExpectsValue ? found && request.Expected.SequenceEqual(present) : !found;
        if (matches)
        {
            map.Set(request.Key, version, request.Value);
            KvResults.Write(result, KvOutcome.Stored, version);
        }
        else if (found)
        {
            KvResults.Write(result, KvOutcome.Mismatch, former, present);
        }
        else
        {
            KvResults.Write(result, KvOutcome.Mismatch, default);
        }
    }

    private void Add(in KvRequest request, ValueVersion version, IBufferWriter<byte> result)
    {
        (long amount, long least) = OperandsOf(request);
        bool found = map.TryGet(request.Key, out ValueVersion former, out ReadOnlySpan<byte> present);
        long number = 0;
        bool isNumber = !found || KvRequest.TryReadNumber(present, out number);
        Int128 sum = (Int128)number + amount;
        if (isNumber && sum >= least && sum <= long.MaxValue)
        {
            Span<byte> text = stackalloc byte[LongestNumberBytes];
            Utf8Formatter.TryFormat((long)sum, text, out int bytes);
            ReadOnlySpan<byte> written = text[..bytes];
            map.Set(request.Key, version, written);
            KvResults.Write(result, KvOutcome.Stored, version, written);
        }
        else if (found)
        {
            KvResults.Write(result, KvOutcome.Declined, former, present);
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

        if (!map.TryGet(request.Key, out ValueVersion version, out ReadOnlySpan<byte> value))
        {
            KvResults.Write(answer, KvOutcome.NotFound, default);
            return;
        }

        KvResults.Write(answer, KvOutcome.Found, version, value);
    }

    private void Range(in KvRequest request, IBufferWriter<byte> answer)
    {
        KvResults.BeginRange(answer);
        ReadOnlySpan<byte> from = request.Key.SequenceCompareTo(request.Prefix) >= 0 ? request.Key : request.Prefix;
        uint limit = Math.Min(request.Limit == 0 ? KvLimits.DefaultRangeItems : request.Limit, KvLimits.MaxRangeItems);
        uint items = 0;
        int bytes = 0;
        bool more = false;
        KvCursor cursor = map.Scan(from, hint: request.To);
        while (cursor.MoveNext() && IsWithin(request, cursor.Key))
        {
            if (items == limit || bytes >= KvLimits.MaxRangeBytes)
            {
                more = true;
                break;
            }

            ReadOnlySpan<byte> found = cursor.Value;
            KvResults.WriteItem(answer, cursor.Key, cursor.Version, found);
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
