using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Wire.Machines;

/// <summary>
/// Payloads as JSON in UTF-8 (RFC 8259). A value comes back equal or is refused when it is encoded (docs/reference/serialization.md). The types
/// decide what may be read: no type names travel, and a hierarchy takes part only through the derived types that it declares itself with
/// <c>JsonDerivedType</c>.
/// </summary>
public sealed class JsonCommandCodec<TValue> : ICommandCodec<TValue>
{
    /// <param name="options"><see cref="JsonPayload.Strict"/>, <see cref="JsonPayload.Lenient"/> or the user's own.</param>
    /// <exception cref="NotSupportedException">The type cannot be JSON, or holds a collection whose order is that of hashes.</exception>
    public JsonCommandCodec(JsonSerializerOptions options) => Json = new(options);

    internal JsonCommandCodec(JsonCodec<TValue> json) => Json = json;

    internal JsonCodec<TValue> Json { get; }

    /// <summary>A codec with the rules and bytes of <see cref="JsonPayload.Strict"/> that also works under Native AOT, for example for a custom CRDT.</summary>
    /// <exception cref="NotSupportedException">The context lacks the type.</exception>
    public static JsonCommandCodec<TValue> FromContext(JsonSerializerContext context) => new(ContextResolver.Of(context).For<TValue>().Strict);

    /// <exception cref="NotSupportedException">The value would not come back equal. The message names the member and the remedy.</exception>
    /// <exception cref="JsonException">The value breaks a rule of the options, such as null in a member that is not nullable.</exception>
    public void Encode(TValue value, IBufferWriter<byte> output) => Json.Encode(value, output);

    public bool TryDecode(ReadOnlySpan<byte> encoded, [MaybeNullWhen(false)] out TValue value, [NotNullWhen(false)] out string? refusal) =>
        Json.TryDecode(encoded, out value, out refusal);

    /// <inheritdoc cref="JsonCodec{TValue}.ForRequests"/>
    internal JsonCommandCodec<TValue> ForRequests() => Json.ForRequests() is var forRequests && forRequests == Json ? this : new(forRequests);
}
