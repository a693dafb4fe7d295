using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Upgrade;
using Hyperion;
using Hyperion.SerializerFactories;

namespace ActorPhysics.Akka.Machines;

/// <summary>
/// Payloads of a state machine by Hyperion, for those who have such commands already; the default is JSON. Hyperion names CLR types in what it writes, so
/// only the types that are listed can be read, whatever the bytes say. Every replica must have the same list, in the same order: it is part of the format.
/// docs/reference/serialization.md lists what is refused.
/// </summary>
/// <typeparam name="TValue">The commands, results, queries or answers.</typeparam>
public sealed class HyperionCommandCodec<TValue> : ICommandCodec<TValue>, ICodecWarning
{
    private const int MaxDepth = 10_000;

    // Earlier releases wrote as deeply as their stack allowed.
    private const int MaxReadDepth = 50_000;

    // The trailer of DetectsRenames: this byte, then the hash of the names.
    private const byte LayoutMarker = 0x4C;
    private const int TrailerBytes = 1 + sizeof(ulong);

    private static readonly string NotOfType = $"The payload is no {typeof(TValue).Name} of the known types.";
    private static readonly string Renamed = $"The payload was written when {typeof(TValue).Name} or a type in it had other members, other names or another place in the list.";

    private readonly HyperionWriter _writer;
    private readonly HyperionReader _reader;

    /// <param name="knownTypes">Every type that may occur, those of members included; <typeparamref name="TValue"/> itself is known.</param>
    public HyperionCommandCodec(params Type[] knownTypes)
    {
        Type[] known = [typeof(TValue), .. knownTypes];
        Serializer plain = Create([]);
        (_writer, _reader) = (new HyperionWriter(plain, Create), new HyperionReader(plain, Create));

        Serializer Create(ValueSerializerFactory[] factories) => new(new SerializerOptions(
            versionTolerance: false,
            preserveObjectReferences: false,
            surrogates: null,
            serializerFactories: factories,
            knownTypes: known,
            ignoreISerializable: true,
            packageNameOverrides: null,
            disallowUnsafeTypes: true,
            typeFilter: new KnownTypes(known)));
    }

    /// <summary>
    /// Adds a hash of the names of types and members to each payload, so that it is refused after a rename, and not read into the wrong members. The hash is
    /// checked wherever it is present. Release 0.2.0 and earlier cannot read such payloads, so set this once every node and client is upgraded.
    /// </summary>
    public bool DetectsRenames { get; init; }

    string? ICodecWarning.Warning => DetectsRenames ? null
        : $"Hyperion stores no names, so renaming a member of {typeof(TValue).Name} can swap the values of logged commands. "
            + $"Set {nameof(DetectsRenames)} on its codec (docs/reference/serialization.md).";

    /// <exception cref="NotSupportedException">The value is null, has a cycle, is too deep or too large, or would not come back as it is. Nothing is written.</exception>
    public void Encode(TValue value, IBufferWriter<byte> output)
    {
        object root = value ?? throw new NotSupportedException($"Hyperion cannot write null for a {typeof(TValue).Name}. Wrap the value in a record.");
        var graph = new HyperionGraph(root, LossyEncodingScope.IsActive ? MaxReadDepth : MaxDepth);
        byte[] bytes = _writer.Write(root, graph.Depth);
        if (!LossyEncodingScope.IsActive)
        {
            object copy = _reader.Read(bytes, MaxReadDepth, out _) ?? throw new NotSupportedException(
                $"Hyperion cannot read this {root.GetType().Name} back. List every type in it among the known types, collections and their KeyValuePair included.");
            if (graph.LossIn(copy) is { } loss)
            {
                throw new NotSupportedException($"This {root.GetType().Name} does not come back as it was: Hyperion loses {loss}.");
            }
        }

        output.Write(bytes);
        if (DetectsRenames)
        {
            Span<byte> trailer = output.GetSpan(TrailerBytes);
            trailer[0] = LayoutMarker;
            BinaryPrimitives.WriteUInt64LittleEndian(trailer[1..], graph.Layout);
            output.Advance(TrailerBytes);
        }
    }

    public bool TryDecode(ReadOnlySpan<byte> encoded, [MaybeNullWhen(false)] out TValue value, [NotNullWhen(false)] out string? refusal)
    {
        object? decoded = _reader.Read(encoded.ToArray(), MaxReadDepth, out int length);
        refusal = decoded is TValue ? RefusalOf(decoded, encoded[length..]) : NotOfType;
        value = refusal is null ? (TValue)decoded! : default;
        return refusal is null;
    }

    private static string? RefusalOf(object decoded, ReadOnlySpan<byte> trailer)
    {
        if (trailer is not { Length: TrailerBytes } || trailer[0] != LayoutMarker)
        {
            return trailer.IsEmpty ? null : NotOfType;
        }

        try
        {
            return new HyperionGraph(decoded, MaxReadDepth).Layout == BinaryPrimitives.ReadUInt64LittleEndian(trailer[1..]) ? null : Renamed;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return NotOfType;
        }
    }

    /// <summary>Hyperion's own filter knows types by their short names, and is asked for the full ones when something is written.</summary>
    private sealed class KnownTypes(Type[] types) : ITypeFilter
    {
        private readonly HashSet<string> _names = Names(types);

        public bool IsAllowed(string typeName) => _names.Contains(typeName);

        private static HashSet<string> Names(Type[] types)
        {
            TypeFilterBuilder filter = TypeFilterBuilder.Create();
            foreach (Type type in types)
            {
                filter = filter.Include(type);
            }

            return [.. filter.Build().FilteredTypes, .. types.Select(type => type.AssemblyQualifiedName!)];
        }
    }
}
