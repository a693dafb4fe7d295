using System.Text;
using ActorPhysics.Core.Crdts;

namespace ActorPhysics.Protocol.Crdts;

/// <summary>The numbers travel: only append.</summary>
internal enum CrdtOperation
{
    Delete,
    Assign,
    Increment,
    Enable,
    Disable,
    Add,
    Remove,
    Custom,
    Open,
    Credit,
    Spend,
    Release,
}

/// <summary>One change to one value of a causal space. The first update of a key gives it its type.</summary>
public sealed record CrdtUpdate
{
    internal CrdtUpdate(string key, string type, CrdtOperation operation)
    {
        ArgumentNullException.ThrowIfNull(key);
        (Path, Type, Operation) = ([key], type, operation);
    }

    public string Key => Path[0];

    /// <summary>False for an update that only removes data.</summary>
    internal bool MayGrow => Operation is not (CrdtOperation.Delete or CrdtOperation.Remove);

    /// <summary>The key, then the fields.</summary>
    internal string[] Path { get; private init; }

    internal string Type { get; init; }

    internal CrdtOperation Operation { get; }

    internal long Amount { get; init; }

    /// <summary>A set's element, or the id of a spend.</summary>
    internal string Element { get; init; } = "";

    internal ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>For escrow: the ledger's group, or the account that a credit is for.</summary>
    internal ulong Target { get; init; }

    /// <summary>Writes a register. A new key becomes a last-writer register.</summary>
    public static CrdtUpdate Put(string key, ReadOnlyMemory<byte> value) => new(key, CrdtTypes.Any, CrdtOperation.Assign) { Value = value };

    /// <inheritdoc cref="Put(string, ReadOnlyMemory{byte})"/>
    public static CrdtUpdate Put(string key, string value) => Put(key, Encoding.UTF8.GetBytes(value));

    /// <summary>Writes a multi-value register, replacing the values that the replica has seen.</summary>
    public static CrdtUpdate Assign(string key, ReadOnlyMemory<byte> value) => Put(key, value) with { Type = CrdtTypes.MultiValueRegister };

    /// <inheritdoc cref="Assign(string, ReadOnlyMemory{byte})"/>
    public static CrdtUpdate Assign(string key, string value) => Assign(key, Encoding.UTF8.GetBytes(value));

    /// <summary>Removes what the replica has seen of a value of any type. Concurrent updates survive.</summary>
    public static CrdtUpdate Delete(string key) => new(key, CrdtTypes.Any, CrdtOperation.Delete);

    /// <summary>Adds to a PN counter.</summary>
    public static CrdtUpdate Increment(string key, long by = 1) => new(key, CrdtTypes.Counter, CrdtOperation.Increment) { Amount = by };

    /// <summary>Subtracts from a PN counter.</summary>
    public static CrdtUpdate Decrement(string key, long by = 1) => Increment(key, checked(-by));

    /// <summary>Adds to a grow-only counter.</summary>
    public static CrdtUpdate Grow(string key, long by = 1) => new(key, CrdtTypes.GrowOnlyCounter, CrdtOperation.Increment) { Amount = by };

    /// <summary>Sets a flag. It wins over a concurrent <see cref="Disable"/>.</summary>
    public static CrdtUpdate Enable(string key) => new(key, CrdtTypes.Flag, CrdtOperation.Enable);

    public static CrdtUpdate Disable(string key) => new(key, CrdtTypes.Flag, CrdtOperation.Disable);

    /// <summary>Adds to an add-wins set. It wins over a concurrent <see cref="Remove"/>.</summary>
    public static CrdtUpdate Add(string key, string element) => new(key, CrdtTypes.Set, CrdtOperation.Add) { Element = element };

    /// <summary>Removes from an add-wins set. Refused if the replica does not have the element.</summary>
    public static CrdtUpdate Remove(string key, string element) => new(key, CrdtTypes.Set, CrdtOperation.Remove) { Element = element };

    /// <summary>Adds to a grow-only set.</summary>
    public static CrdtUpdate Include(string key, string element) => new(key, CrdtTypes.GrowOnlySet, CrdtOperation.Add) { Element = element };

    /// <summary>The same update for a field of the map at the key. Further fields name nested maps.</summary>
    public CrdtUpdate In(params IEnumerable<string> fields) => this with { Path = [.. Path, .. fields] };

    public byte[] Encode() =>
        new CrdtWriter().Texts(Path).Type(Type).Count((int)Operation).Signed(Amount).Text(Element).Bytes(Value.Span).Unsigned(Target).ToArray();

    public override string ToString() => $"{Operation} {string.Join('/', Path)}" + Operation switch
    {
        CrdtOperation.Increment => $" by {Amount}",
        CrdtOperation.Add or CrdtOperation.Remove => $" {Element}",
        CrdtOperation.Assign or CrdtOperation.Custom => $" {CrdtText.Excerpt(Value.Span)}",
        _ => "",
    };

    /// <exception cref="FormatException">The bytes are not an update.</exception>
    internal static CrdtUpdate Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new CrdtReader(bytes);
        string[] path = ReadPath(ref reader);
        var update = new CrdtUpdate(path[0], reader.Type(), (CrdtOperation)reader.UpTo((int)CrdtOperation.Release))
        {
            Path = path,
            Amount = reader.Int64(),
            Element = reader.Text(),
            Value = reader.Bytes().ToArray(),
            Target = reader.Unsigned(),
        };
        reader.End();
        return update;
    }

    internal static string[] ReadPath(ref CrdtReader reader) => reader.Texts() is { Length: >= 1 and <= CrdtLimits.MaxDepth + 1 } path
        ? path
        : throw new FormatException($"A value is named by a key and at most {CrdtLimits.MaxDepth} fields.");
}
