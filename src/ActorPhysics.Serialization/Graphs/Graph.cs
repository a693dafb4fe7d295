using System.Text.Json;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>
/// Copies, compares, reads and writes the values of a type that is only data. A <em>kept</em> value is one that nobody
/// changes, so kept values share their unchanged parts. Thread-safe. See docs/design/call-path.md.
/// </summary>
internal abstract class Graph<T>
{
    /// <summary>Whether a value can be handed out as it is.</summary>
    public virtual bool IsImmutable => false;

    /// <summary>Returns a value for a handler, which shares nothing mutable with the kept one.</summary>
    public abstract T Copy(T kept, GraphWalk walk);

    /// <summary>Makes <paramref name="kept"/> equal to a handler's value, and returns whether it was so already.</summary>
    /// <param name="kept">The value that was kept in this place, or the default. It is replaced, and never changed.</param>
    public abstract bool Keep(T working, ref T kept, GraphWalk walk);

    /// <summary>
    /// Reads what <see cref="Write"/> has written, from its first token to its last. Other JSON may fail the walk, throw or give a wrong value, so
    /// the result counts only if writing it gives the same bytes.
    /// </summary>
    public abstract T Read(ref Utf8JsonReader reader, GraphWalk walk);

    /// <summary>Writes the bytes that the stored form has for a kept value.</summary>
    public abstract void Write(Utf8JsonWriter writer, T kept, GraphWalk walk);
}
