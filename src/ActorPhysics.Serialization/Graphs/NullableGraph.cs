using System.Text.Json;

namespace ActorPhysics.Serialization.Graphs;

internal sealed class NullableGraph<T>(Graph<T> inner) : Graph<T?>
    where T : struct
{
    public override bool IsImmutable => inner.IsImmutable;

    public override T? Copy(T? kept, GraphWalk walk) => kept is { } value ? inner.Copy(value, walk) : null;

    public override bool Keep(T? working, ref T? kept, GraphWalk walk)
    {
        T value = kept.GetValueOrDefault();
        bool isSame = (working is not { } present || inner.Keep(present, ref value, walk)) && working.HasValue == kept.HasValue;
        kept = working.HasValue ? value : null;
        return isSame;
    }

    public override T? Read(ref Utf8JsonReader reader, GraphWalk walk) =>
        reader.TokenType == JsonTokenType.Null ? null : inner.Read(ref reader, walk);

    public override void Write(Utf8JsonWriter writer, T? kept, GraphWalk walk)
    {
        if (kept is { } value)
        {
            inner.Write(writer, value, walk);
        }
        else
        {
            writer.WriteNullValue();
        }
    }
}
