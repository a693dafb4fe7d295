using ActorPhysics.Client.Streams;
using Akka.Persistence.Query;

namespace ActorPhysics.Akka.Plugins;

/// <summary>A position in a query by tag or of all events, with one entry for each shard. It stays valid when shards split or merge.</summary>
public sealed class VectorOffset : Offset
{
    /// <param name="value">The <see cref="Value"/> of an envelope's offset.</param>
    /// <exception cref="FormatException">The text is no offset.</exception>
    public VectorOffset(string value)
        : this(FeedOffset.Parse(value))
    {
    }

    internal VectorOffset(FeedOffset position) => Value = position.ToString();

    /// <summary>The text to store with a projection.</summary>
    public string Value { get; }

    /// <summary>Offsets rise along one query. Across queries, the greater offset need not include all events of the lesser.</summary>
    public override int CompareTo(Offset? other) => other is VectorOffset vector
        ? FeedOffset.Parse(Value).CompareTo(FeedOffset.Parse(vector.Value))
        : throw new InvalidOperationException($"A {nameof(VectorOffset)} can only be compared with another.");

    public override bool Equals(object? obj) => obj is VectorOffset other && CompareTo(other) == 0;

    public override int GetHashCode() => FeedOffset.Parse(Value).GetHashCode();

    public override string ToString() => Value;
}
