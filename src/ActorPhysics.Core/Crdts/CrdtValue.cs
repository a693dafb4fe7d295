using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Core.Crdts;

namespace ActorPhysics.Protocol.Crdts;

/// <summary>What a read of a causal space returns. Members that do not belong to its <see cref="Type"/> are zero or empty.</summary>
public sealed record CrdtValue
{
    private static readonly ImmutableSortedDictionary<string, CrdtValue> NoFields = ImmutableSortedDictionary.Create<string, CrdtValue>(StringComparer.Ordinal);

    internal CrdtValue(string type) => Type = type;

    public static CrdtValue Absent { get; } = new(CrdtTypes.Any);

    /// <summary>One of <see cref="CrdtTypes"/> or a registered name; empty if the value does not exist.</summary>
    public string Type { get; }

    public bool Exists => Type.Length > 0;

    /// <summary>A counter's value, a set's size, or the units spent of an escrow pool.</summary>
    public long Number { get; internal init; }

    public bool Flag => Type == CrdtTypes.Flag && Number != 0;

    /// <summary>A register's values, the latest first. Only a multi-value register has more than one.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Values { get; internal init; } = [];

    /// <summary>The first of <see cref="Values"/>, or the encoded state of a registered type.</summary>
    public ReadOnlyMemory<byte> Bytes => Values.Count > 0 ? Values[0] : default;

    /// <summary><see cref="Bytes"/> as UTF-8; null if there is no value.</summary>
    public string? Text => Values.Count > 0 ? Encoding.UTF8.GetString(Bytes.Span) : null;

    /// <summary>A set's elements, or the remembered spend ids of an escrow pool.</summary>
    public IReadOnlyList<string> Elements { get; internal init; } = [];

    /// <summary>A map's fields, in ordinal order.</summary>
    public IReadOnlyDictionary<string, CrdtValue> Fields { get; internal init; } = NoFields;

    /// <summary>Further types with which the key was created concurrently. Read them with <see cref="CrdtQuery.Type"/>.</summary>
    public IReadOnlyList<string> OtherTypes { get; internal init; } = [];

    /// <summary>More elements or fields follow. Read them with <see cref="CrdtQuery.After"/>.</summary>
    public bool HasMore { get; internal init; }

    /// <summary>A map's field, or <see cref="Absent"/>.</summary>
    public CrdtValue this[string name] => Fields.GetValueOrDefault(name, Absent);

    /// <exception cref="FormatException">The bytes are not a value.</exception>
    public static CrdtValue Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new CrdtReader(bytes);
        CrdtValue value = Read(ref reader);
        reader.End();
        return value;
    }

    /// <summary>A number, a boolean, a string, an array for a set or a multi-value register, an object for a map, or null.</summary>
    public string ToJson() => CrdtText.Json(this);

    /// <summary>A last-writer register's text, and JSON for every other type.</summary>
    public override string ToString() => Type == CrdtTypes.Register ? CrdtText.Printable(Bytes.Span) : ToJson();

    internal CrdtValue WithFields(IEnumerable<KeyValuePair<string, CrdtValue>> fields) => this with { Fields = NoFields.SetItems(fields) };

    internal CrdtWriter Write(CrdtWriter output) => output.Type(Type).Signed(Number).List(Values, static (writer, value) => writer.Bytes(value.Span))
        .Texts(Elements).Texts(OtherTypes).Flag(HasMore).List(Fields, static (writer, each) => each.Value.Write(writer.Text(each.Key)));

    private static CrdtValue Read(ref CrdtReader input) => new(input.Type())
    {
        Number = input.Int64(),
        Values = input.List(static (ref reader) => new ReadOnlyMemory<byte>(reader.Bytes().ToArray())),
        Elements = input.Texts(),
        OtherTypes = input.Texts(),
        HasMore = input.Flag(),
        Fields = NoFields.SetItems(input.List(static (ref reader) => KeyValuePair.Create(reader.Text(), Read(ref reader)))),
    };
}
