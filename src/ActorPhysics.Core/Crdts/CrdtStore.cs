using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>
/// The typed values of one replica of a causal space. The replica that takes an update prepares a delta, and every replica applies it once, in causal
/// order. A delta holds a path, a type and that type's bytes; a delete has no type.
/// </summary>
internal sealed class CrdtStore
{
    private const ulong FormatVersion = 1;

    private readonly CrdtRegistry _types;
    private readonly SortedDictionary<ulong, ulong> _clock = [];
    private Dot[] _stable = [];
    private MapState _root;

    public CrdtStore(CrdtRegistry? types = null)
    {
        _types = types ?? new CrdtRegistry();
        _root = new MapState(_types);
    }

    public int KeyCount => _root.Slots.Count;

    private Dot[] Clock => [.. _clock.Select(each => new Dot(each.Key, each.Value))];

    /// <exception cref="FormatException">The bytes are not a delta.</exception>
    public static string Describe(ReadOnlySpan<byte> delta)
    {
        var reader = new CrdtReader(delta);
        string path = string.Join('/', reader.Texts());
        return reader.Type() is { Length: > 0 } type ? $"{path} {type} {new CrdtRegistry().Create(type).Describe(ref reader)}" : $"{path} delete";
    }

    /// <exception cref="FormatException">The bytes are not a delta.</exception>
    public static bool IsEscrow(ReadOnlySpan<byte> delta)
    {
        var reader = new CrdtReader(delta);
        _ = reader.Texts();
        return reader.Type() == CrdtTypes.Escrow;
    }

    /// <summary>Changes nothing. The caller applies the delta before it prepares the next.</summary>
    /// <param name="result">For the client, once the delta is durable. That of a delete is one byte: 1 if the value existed.</param>
    public bool TryPrepare(
        ReadOnlySpan<byte> update,
        in UpdateContext context,
        out byte[] delta,
        out byte[] result,
        [NotNullWhen(false)] out UpdateRefusal? refusal)
    {
        var writer = new CrdtWriter();
        result = [];
        try
        {
            refusal = Prepare(CrdtUpdate.Decode(update), context with { StableSequence = _stable.SequenceOf(context.Dot.Origin) }, writer, ref result);
        }
        catch (FormatException fault)
        {
            refusal = $"This is not an update of a causal space. {fault.Message}";
        }

        delta = writer.ToArray();
        refusal ??= delta.Length > CrdtLimits.MaxDeltaBytes ? $"The delta exceeds {CrdtLimits.MaxDeltaBytes} bytes." : null;
        return refusal is null;
    }

    /// <exception cref="FormatException">The bytes are not a delta.</exception>
    public void Apply(Dot dot, ReadOnlySpan<byte> delta)
    {
        var reader = new CrdtReader(delta);
        string[] path = CrdtUpdate.ReadPath(ref reader);
        string type = reader.Type();
        (MapState Map, Slot Slot)[] chain = Open(path);
        if (type == CrdtTypes.Any)
        {
            Dot[] seen = reader.Dots();
            Array.ForEach(chain[^1].Slot.States, state => state.Delete(seen));
        }
        else
        {
            chain[^1].Slot.Open(type, _types).Apply(dot, ref reader);
            foreach ((MapState map, _) in chain.AsSpan(1))
            {
                map.Touch(dot);
            }
        }

        Prune(chain);
        _clock[dot.Origin] = dot.Sequence;
    }

    public bool TryRead(ReadOnlySpan<byte> query, out byte[] answer, [NotNullWhen(false)] out string? refusal, int pageBytes = CrdtLimits.PageBytes)
    {
        try
        {
            answer = Read(CrdtQuery.Decode(query), out refusal, pageBytes).Write(new CrdtWriter()).ToArray();
        }
        catch (FormatException fault)
        {
            (answer, refusal) = ([], $"This is not a query of a causal space. {fault.Message}");
        }

        return refusal is null;
    }

    public CrdtValue Read(CrdtQuery query, out string? refusal, int pageBytes = CrdtLimits.PageBytes)
    {
        int budgetBytes = pageBytes;
        if (query.IsScan)
        {
            refusal = null;
            return _root.Read(query, ref budgetBytes);
        }

        string[] path = [query.Key, .. query.Fields];
        Slot? slot = Find(path, out refusal);
        CrdtState? state = query.Type is null ? slot?.Visible : slot?.Find(query.Type);
        refusal ??= RefusalOf(path) ?? (query.Type is null ? null : _types.RefusalOf(query.Type) ?? slot?.RefusalOf(query.Type)) ?? state?.Problem;
        return refusal is null && state is not null ? slot!.Read(state, query, ref budgetBytes) : CrdtValue.Absent;
    }

    /// <summary>Lets later deltas combine stable updates. It changes no value, and replicas converge whenever they call it.</summary>
    /// <param name="stable">Per origin, the last update that every member has seen.</param>
    public void Trim(Func<ulong, ulong> stable) => _stable = [.. _clock.Keys.Select(origin => new Dot(origin, stable(origin)))];

    /// <summary>Stores that have seen the same updates, and know the same types, write the same bytes.</summary>
    public void Capture(IBufferWriter<byte> output) => _root.Capture(new CrdtWriter(output).Unsigned(FormatVersion).Dots(Clock));

    /// <summary>Joins a captured state, as if its updates had been applied. Merging into an empty store restores it.</summary>
    /// <exception cref="FormatException">The bytes are not a state. Nothing has changed.</exception>
    public void Merge(ReadOnlySpan<byte> captured)
    {
        var reader = new CrdtReader(captured);
        Dot[] clock = reader.Unsigned() == FormatVersion ? reader.Dots() : throw new FormatException("The state has an unknown format version.");
        var theirs = new MapState(_types);
        theirs.Restore(ref reader);
        reader.End();
        if (_clock.Count == 0)
        {
            _root = theirs;
        }
        else
        {
            _root.Merge(theirs, new MergeClocks(Clock, clock));
        }

        foreach (Dot dot in clock)
        {
            _clock[dot.Origin] = Math.Max(dot.Sequence, _clock.GetValueOrDefault(dot.Origin));
        }
    }

    private static string? RefusalOf(string[] path) =>
        Array.Exists(path, static name => Encoding.UTF8.GetByteCount(name) is 0 or > CrdtLimits.MaxNameBytes) ? $"A key or field has 1 to {CrdtLimits.MaxNameBytes} bytes." : null;

    private static string? PrepareDelete(Slot slot, CrdtWriter delta)
    {
        delta.Type(CrdtTypes.Any).Dots(Dots.Latest(slot.States.SelectMany(state => state.Writers)));
        return slot.Holds(CrdtTypes.Escrow) ? $"'{slot.Name}' is an escrow pool and cannot be deleted: it records what was spent." : null;
    }

    private static void Prune((MapState Map, Slot Slot)[] chain)
    {
        for (int i = chain.Length - 1; i >= 0 && chain[i].Slot.Prune(); i--)
        {
            chain[i].Map.Slots.Remove(chain[i].Slot);
        }
    }

    private UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result)
    {
        Slot slot = Find(update.Path, out string? refusal) ?? new Slot(update.Path[^1]);
        refusal = RefusalOf(update.Path) ?? _types.RefusalOf(update.Type) ?? refusal
            ?? (update.Value.Length > CrdtLimits.MaxValueBytes ? $"A value has at most {CrdtLimits.MaxValueBytes} bytes." : null)
            ?? (Encoding.UTF8.GetByteCount(update.Element) > CrdtLimits.MaxNameBytes ? $"An element or id has at most {CrdtLimits.MaxNameBytes} bytes." : null);
        if (refusal is not null)
        {
            return refusal;
        }

        delta.Texts(update.Path);
        if (update.Operation == CrdtOperation.Delete)
        {
            result = [slot.Visible is null ? (byte)0 : (byte)1];
            return PrepareDelete(slot, delta);
        }

        string type = update.Type != CrdtTypes.Any ? update.Type
            : slot.Holds(CrdtTypes.MultiValueRegister) && !slot.Holds(CrdtTypes.Register) ? CrdtTypes.MultiValueRegister
            : CrdtTypes.Register;
        return slot.RefusalOf(type) ?? (slot.Find(type) ?? _types.Create(type)).Prepare(update, context, delta.Type(type), ref result);
    }

    /// <param name="refusal">Set if the path leads through a value that is not a map.</param>
    private Slot? Find(string[] path, out string? refusal)
    {
        refusal = null;
        Slot? slot = _root.Slots.Find(path[0]);
        foreach (string name in path.AsSpan(1))
        {
            refusal ??= slot?.RefusalOf(CrdtTypes.Map);
            slot = (slot?.Find(CrdtTypes.Map) as MapState)?.Slots.Find(name);
        }

        return slot;
    }

    /// <summary>Returns each slot of the path with the map that holds it, creating what is missing.</summary>
    private (MapState Map, Slot Slot)[] Open(string[] path)
    {
        var chain = new (MapState Map, Slot Slot)[path.Length];
        for (int i = 0; i < path.Length; i++)
        {
            MapState map = i == 0 ? _root : (MapState)chain[i - 1].Slot.Open(CrdtTypes.Map, _types);
            chain[i] = (map, map.Open(path[i]));
        }

        return chain;
    }
}
