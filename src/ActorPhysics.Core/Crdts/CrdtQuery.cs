using ActorPhysics.Core.Crdts;

namespace ActorPhysics.Protocol.Crdts;

/// <summary>Reads one value of a causal space. Sets and maps come in pages of up to about 1 MiB, in ordinal order.</summary>
public sealed record CrdtQuery(string Key)
{
    /// <summary>The path to a field of the map at the key.</summary>
    public IReadOnlyList<string> Fields { get; init; } = [];

    /// <summary>The expected type; a value of another type is refused. Null accepts any.</summary>
    public string? Type { get; init; }

    /// <summary>Only elements or fields that start with this.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>Only elements or fields after this one: the last of the previous page.</summary>
    public string? After { get; init; }

    /// <summary>The most elements or fields to return.</summary>
    public int Limit { get; init; } = int.MaxValue;

    internal static CrdtQuery Whole { get; } = new("");

    internal bool IsScan { get; private init; }

    /// <summary>Reads the space as a map of its keys.</summary>
    public static CrdtQuery Scan(string prefix = "") => new("") { IsScan = true, Prefix = prefix };

    public byte[] Encode()
    {
        ArgumentOutOfRangeException.ThrowIfNegative(Limit);
        return new CrdtWriter().Text(Key).Flag(IsScan).Texts(Fields).Type(Type ?? CrdtTypes.Any).Text(Prefix).Texts(After is null ? [] : [After])
            .Count(Limit).ToArray();
    }

    /// <exception cref="FormatException">The bytes are not a query.</exception>
    internal static CrdtQuery Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new CrdtReader(bytes);
        var query = new CrdtQuery(reader.Text())
        {
            IsScan = reader.Flag(),
            Fields = reader.Texts(),
            Type = reader.Type() is { Length: > 0 } type ? type : null,
            Prefix = reader.Text(),
            After = reader.Texts().FirstOrDefault(),
            Limit = reader.UpTo(int.MaxValue),
        };
        reader.End();
        return query;
    }
}
