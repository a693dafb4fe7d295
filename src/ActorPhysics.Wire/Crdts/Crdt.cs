using System.Buffers;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Wire.Crdts;

/// <summary>
/// Your own replicated type, as a delta-state CRDT (docs/engine/crdts.md). States are immutable, and the methods depend only on their arguments.
/// Check the type with <c>CalmTest</c>.
/// </summary>
/// <param name="name">Stored with every value, so it must never change.</param>
/// <param name="stateCodec">For states and deltas. The default is JSON.</param>
/// <param name="updateCodec">The default is JSON.</param>
public abstract class Crdt<TState, TUpdate>(string name, ICommandCodec<TState>? stateCodec = null, ICommandCodec<TUpdate>? updateCodec = null) : CustomCrdt(name)
    where TState : notnull
{
    // Strict, so that an older build keeps a newer one's delta as bytes instead of dropping the members that it does not know.
    private readonly ICommandCodec<TState> _states = stateCodec ?? new JsonCommandCodec<TState>(JsonPayload.Strict);
    private readonly ICommandCodec<TUpdate> _updates = updateCodec ?? new JsonCommandCodec<TUpdate>(JsonPayload.Strict).ForRequests();

    /// <summary>The state of a key that was never updated. Merging it changes nothing.</summary>
    public abstract TState Empty { get; }

    internal sealed override object Bottom => Empty;

    /// <summary>Returns the smallest state that, merged into <paramref name="state"/>, performs the update. Only this delta is logged and sent.</summary>
    /// <param name="dot">A unique tag for the update.</param>
    public abstract TState Delta(TState state, TUpdate update, Dot dot);

    /// <summary>Must be commutative, associative and idempotent. <paramref name="other"/> is usually a delta, so iterate over that side.</summary>
    public abstract TState Merge(TState state, TState other);

    /// <summary>Returns why the update is refused, or null. It sees one replica's state only, so it cannot enforce a global limit.</summary>
    public virtual string? Validate(TState state, TUpdate update) => null;

    /// <summary>The request that updates a key of this type.</summary>
    public CrdtUpdate Update(string key, TUpdate update) => new(key, Name, CrdtOperation.Custom) { Value = ToBytes(_updates, update) };

    /// <summary>Decodes what a read returned; <see cref="Empty"/> if the value does not exist.</summary>
    /// <exception cref="FormatException">The value has another type or cannot be decoded.</exception>
    public TState StateOf(CrdtValue value) =>
        !value.Exists ? Empty
        : value.Type == Name ? (TState)Decode(value.Bytes.Span)
        : throw new FormatException($"The value has the type {value.Type}, not {Name}.");

    internal sealed override object Join(object state, object delta) => Merge((TState)state, (TState)delta) ?? throw new InvalidOperationException("Merge returned null.");

    internal sealed override object? Prepare(object state, ReadOnlySpan<byte> update, Dot dot, out string? refusal)
    {
        if (!_updates.TryDecode(update, out TUpdate? decoded, out refusal) || (refusal = Validate((TState)state, decoded)) is not null)
        {
            refusal ??= "The update cannot be decoded.";
            return null;
        }

        return Delta((TState)state, decoded, dot) ?? throw new InvalidOperationException("Delta returned null.");
    }

    internal sealed override byte[] Encode(object state) => ToBytes(_states, (TState)state);

    internal sealed override object Decode(ReadOnlySpan<byte> state) =>
        _states.TryDecode(state, out TState? decoded, out string? refusal) && decoded is not null
            ? decoded
            : throw new FormatException(refusal ?? "The codec returned null.");

    private static byte[] ToBytes<T>(ICommandCodec<T> codec, T value)
    {
        var output = new ArrayBufferWriter<byte>();
        codec.Encode(value, output);
        return output.WrittenSpan.ToArray();
    }
}
