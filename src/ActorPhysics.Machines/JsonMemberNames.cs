using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Machines;

[Experimental("APINTERNAL")]
public enum JsonNameKind
{
    /// <summary>Data, such as the key of a dictionary.</summary>
    Key,
    Member,

    /// <summary>Its value names the object's derived type.</summary>
    Discriminator,
}

/// <summary>The names that a type and all types inside it write, by which a reader of its JSON tells members from data.</summary>
[Experimental("APINTERNAL")]
public sealed class JsonMemberNames
{
    private static readonly ConditionalWeakTable<object, JsonMemberNames> ByCodec = [];

    private readonly Dictionary<ulong, JsonNameKind> _kinds = [];
    private readonly HashSet<Type> _seen = [];
    private ulong _fingerprint;
    private bool _hasObjects;

    private JsonMemberNames(Type type, JsonSerializerOptions options) => Walk(type, options);

    /// <summary>Changes when a member is added, removed, renamed or moved. Never zero. It is stored, so the way it is computed must stay.</summary>
    public uint Fingerprint => (uint)_fingerprint | 1;

    /// <summary>Null unless the codec writes JSON with objects.</summary>
    public static JsonMemberNames? Of<T>(ICommandCodec<T> codec) =>
        codec is JsonCommandCodec<T> { Json: var json }
        && ByCodec.GetValue(json, _ => new(typeof(T), json.Options)) is { _hasObjects: true } names ? names : null;

    /// <param name="name">As it stands in the JSON, with its escapes.</param>
    public static ulong HashOf(ReadOnlySpan<byte> name) => XxHash3.HashToUInt64(name);

    public JsonNameKind KindOf(ulong hash) => _kinds.GetValueOrDefault(hash);

    private void Walk(Type type, JsonSerializerOptions options)
    {
        if (!_seen.Add(type))
        {
            return;
        }

        JsonTypeInfo info = options.GetTypeInfo(type);
        _hasObjects |= info.Kind == JsonTypeInfoKind.Object;
        foreach (JsonPropertyInfo property in info.Properties.Where(property => property.Get is not null))
        {
            Add(property.Name, JsonNameKind.Member, options);
            Walk(property.PropertyType, options);
        }

        if (info.ElementType is { } element)
        {
            Walk(element, options);
        }

        foreach (JsonDerivedType derived in info.PolymorphismOptions?.DerivedTypes ?? [])
        {
            Add(info.PolymorphismOptions!.TypeDiscriminatorPropertyName, JsonNameKind.Discriminator, options);
            Walk(derived.DerivedType, options);
        }

        _fingerprint = XxHash3.HashToUInt64([], (long)_fingerprint);
    }

    private void Add(string name, JsonNameKind kind, JsonSerializerOptions options)
    {
        ReadOnlySpan<byte> written = JsonEncodedText.Encode(name, options.Encoder).EncodedUtf8Bytes;
        _kinds[HashOf(written)] = (JsonNameKind)Math.Max((int)kind, (int)KindOf(HashOf(written)));
        _fingerprint = XxHash3.HashToUInt64(written, (long)_fingerprint);
    }
}
