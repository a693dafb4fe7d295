using System.Runtime.InteropServices;
using System.Text.Json;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>One pass over a state. It notes the objects for which it would matter that they occur twice.</summary>
public sealed class GraphWalk(int expectedObjects = 0)
{
    // Ends a cycle, and stays below the depth that JSON may have.
    private const int MaxDepth = 24;

    private readonly List<Reference> _objects = new(expectedObjects);
    private int _depth;
    private long _bytes;

    /// <summary>Whether it has met a value that only the general stored form can hold. Its result then means nothing.</summary>
    internal bool HasFailed { get; set; }

    /// <inheritdoc cref="WriteContext.IsExtended"/>
    internal bool IsExtended { get; set; }

    internal int Count => _objects.Count;

    internal void Note(object mutable) => _objects.Add(new Reference(mutable));

    /// <summary>Counts bytes that the JSON will have at least. A few objects that occur many times can stand for gigabytes.</summary>
    internal void Spend(int bytes)
    {
        _bytes += bytes;
        HasFailed |= _bytes > StoredCodec.MaxValueBytes;
    }

    /// <summary><see cref="Leave"/> must follow if it returns true.</summary>
    internal bool TryEnter(int values)
    {
        Spend(values);
        HasFailed |= _depth == MaxDepth;
        _depth += HasFailed ? 0 : 1;
        return !HasFailed;
    }

    internal void Leave() => _depth--;

    /// <summary>Whether an object or array begins here. Anything else but null fails the walk.</summary>
    internal bool Begins(ref Utf8JsonReader reader, JsonTokenType start)
    {
        HasFailed |= reader.TokenType != start && reader.TokenType != JsonTokenType.Null;
        return reader.TokenType == start;
    }

    /// <summary>Moves to the next item or member. False at the end of the array or object, and after a failure.</summary>
    internal bool MoveToNext(ref Utf8JsonReader reader) =>
        !HasFailed && reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject);

    /// <summary>Moves to the value of the next member, which must have this name.</summary>
    internal bool MoveToMember(ref Utf8JsonReader reader, JsonEncodedText name)
    {
        HasFailed = !(MoveToNext(ref reader) && IsSameName(reader.ValueSpan, name.EncodedUtf8Bytes) && reader.Read());
        return !HasFailed;
    }

    /// <param name="distinct">An earlier pass that met no object twice. Most handlers leave its objects in their places.</param>
    internal bool HasRepeats(GraphWalk? distinct)
    {
        if (distinct is not null && CollectionsMarshal.AsSpan(_objects).SequenceEqual(CollectionsMarshal.AsSpan(distinct._objects)))
        {
            return false;
        }

        var seen = new HashSet<object>(Count, ReferenceEqualityComparer.Instance);
        return _objects.Exists(each => !seen.Add(each.Target));
    }

    private static bool IsSameName(ReadOnlySpan<byte> read, ReadOnlySpan<byte> name) => read.SequenceEqual(name) || JsonEscapes.AreSame(read, name);

    /// <summary>A record's own equality compares values.</summary>
    private readonly record struct Reference(object Target)
    {
        public bool Equals(Reference other) => ReferenceEquals(Target, other.Target);

        public override int GetHashCode() => ReferenceEqualityComparer.Instance.GetHashCode(Target);
    }
}
