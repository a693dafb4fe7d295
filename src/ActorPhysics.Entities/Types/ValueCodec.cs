using System.Collections.Concurrent;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Entities.Types;

/// <summary>The codec of a state, message or reply. It fails with <see cref="EntityException"/>.</summary>
internal sealed class ValueCodec(Type type, JsonRole role, string? noun = null) : StoredCodec(type, role)
{
    private static readonly ConcurrentDictionary<(Type, JsonRole), ValueCodec> Known = new();
    private static readonly ConcurrentDictionary<Type, ValueCodec> ServiceRequests = new();

    protected override string Noun => noun ?? base.Noun;

    /// <exception cref="NotSupportedException">The type cannot be JSON.</exception>
    public static ValueCodec Of(Type type, JsonRole role) => Known.GetOrAdd((type, role), static key => new ValueCodec(key.Item1, key.Item2));

    /// <summary>A request to a service is stored like a reply: with every member, also one at its default.</summary>
    /// <exception cref="NotSupportedException">The type cannot be JSON.</exception>
    public static ValueCodec OfServiceRequest(Type type) =>
        ServiceRequests.GetOrAdd(type, static each => new ValueCodec(each, JsonRole.Reply, noun: "request"));

    public override Exception Fail(CodecFailure failure, string message, Exception? cause = null) =>
        new EntityException(FailureOf(failure), message, cause);

    private EntityFailure FailureOf(CodecFailure failure) => failure switch
    {
        CodecFailure.TooLarge => EntityFailure.TooLarge,
        CodecFailure.NotWritable => Role == JsonRole.Request ? EntityFailure.InvalidRequest : EntityFailure.NotStorable,
        _ => Role == JsonRole.Request ? EntityFailure.UnknownRequest : EntityFailure.IncompatibleState,
    };
}
