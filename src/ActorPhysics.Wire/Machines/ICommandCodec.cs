using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Wire.Machines;

/// <summary>
/// Turns one kind of value (a machine's commands, results, queries or answers) into payload bytes and back. Client and replicas use the
/// same codec. Implementations keep no state between calls and may be called from several threads at once.
/// </summary>
public interface ICommandCodec<TValue>
{
    void Encode(TValue value, IBufferWriter<byte> output);

    /// <summary>
    /// Decodes untrusted bytes without throwing. The value and the refusal must depend only on the bytes, on every replica and runtime version. A
    /// command's refusal is replicated, so do not put an exception's message in it.
    /// </summary>
    bool TryDecode(ReadOnlySpan<byte> encoded, [MaybeNullWhen(false)] out TValue value, [NotNullWhen(false)] out string? refusal);
}

/// <summary>The four codecs of a typed state machine.</summary>
public sealed record StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>(
    ICommandCodec<TCommand> Command, ICommandCodec<TResult> Result, ICommandCodec<TQuery> Query, ICommandCodec<TAnswer> Answer)
{
    /// <summary>A strict JSON codec in this place leaves out optional members that are not set (docs/engine/evolving-a-machine.md).</summary>
    public ICommandCodec<TCommand> Command { get; init => field = ForRequests(value); } = ForRequests(Command);

    /// <inheritdoc cref="Command"/>
    public ICommandCodec<TQuery> Query { get; init => field = ForRequests(value); } = ForRequests(Query);

    /// <summary>JSON for everything; commands and queries are read strictly.</summary>
    public static StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> Json => field ??= new(
        new JsonCommandCodec<TCommand>(JsonPayload.Strict),
        WithNull<TResult>(JsonPayload.Lenient),
        new JsonCommandCodec<TQuery>(JsonPayload.Strict),
        WithNull<TAnswer>(JsonPayload.Lenient));

    /// <summary>Also serves the machine's JSON captures; null for reflection.</summary>
    internal ContextResolver? Context { get; private init; }

    /// <summary>Lets a context stand wherever codecs are expected. See <see cref="FromContext"/>.</summary>
    [return: NotNullIfNotNull(nameof(context))]
    public static implicit operator StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>?(JsonSerializerContext? context) => context is null ? null : FromContext(context);

    /// <summary>The bytes of <see cref="Json"/> from generated metadata, which also works under Native AOT. The context's own options are not used.</summary>
    /// <param name="context">Lists the four types and, for a node, the types that the machine captures.</param>
    /// <exception cref="NotSupportedException">The context lacks a type. The message names it.</exception>
    public static StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> FromContext(JsonSerializerContext context)
    {
        var resolver = ContextResolver.Of(context);
        return new(
            JsonCommandCodec<TCommand>.FromContext(context),
            WithNull<TResult>(resolver.For<TResult>().Lenient),
            JsonCommandCodec<TQuery>.FromContext(context),
            WithNull<TAnswer>(resolver.For<TAnswer>().Lenient))
        {
            Context = resolver,
        };
    }

    private static ICommandCodec<T> ForRequests<T>(ICommandCodec<T> codec) => (codec as JsonCommandCodec<T>)?.ForRequests() ?? codec;

    private static JsonCommandCodec<T> WithNull<T>(JsonSerializerOptions options) => new(new JsonCodec<T>(options) { AllowsNull = true });
}
