using System.Buffers;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Crdts;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>A replicated type over encoded states, so that the search can compare them and no code can change one.</summary>
internal interface ICalmModel<out TState, in TUpdate>
{
    byte[] Empty { get; }

    /// <summary>The state to merge in; null if the update is refused.</summary>
    byte[]? Delta(byte[] state, TUpdate update, Dot dot);

    byte[] Merge(byte[] state, byte[] other);

    TState Decode(byte[] state);

    string Show(byte[] state);
}

internal sealed class CustomModel<TState, TUpdate>(Crdt<TState, TUpdate> type) : ICalmModel<TState, TUpdate>
    where TState : notnull
{
    private readonly CustomCrdt _codec = type;

    public byte[] Empty => _codec.Encode(type.Empty);

    public byte[]? Delta(byte[] state, TUpdate update, Dot dot) =>
        WithUnchanged(nameof(Delta), [state], states => type.Validate(states[0], update) is null ? _codec.Encode(type.Delta(states[0], update, dot)) : null);

    public byte[] Merge(byte[] state, byte[] other) => WithUnchanged(nameof(Merge), [state, other], states => _codec.Encode(type.Merge(states[0], states[1])));

    public TState Decode(byte[] state) => (TState)_codec.Decode(state);

    public string Show(byte[] state) => CrdtText.Printable(state).TrimEnd();

    private T WithUnchanged<T>(string method, byte[][] encoded, Func<TState[], T> call)
    {
        TState[] states = Array.ConvertAll(encoded, Decode);
        T result = call(states);
        return states.Zip(encoded).All(each => _codec.Encode(each.First).AsSpan().SequenceEqual(each.Second))
            ? result
            : throw new InvalidOperationException($"{method} changed its argument. States must be immutable.");
    }
}

internal sealed class StoreModel : ICalmModel<CrdtValue, CrdtUpdate>
{
    public byte[] Empty => Capture(new CrdtStore());

    public byte[]? Delta(byte[] state, CrdtUpdate update, Dot dot)
    {
        CrdtStore store = Load(state);
        if (!store.TryPrepare(update.Encode(), new UpdateContext(dot, 0, dot.Origin, dot.Origin), out byte[] delta, out _, out _))
        {
            return null;
        }

        store.Apply(dot, delta);
        return Capture(store);
    }

    public byte[] Merge(byte[] state, byte[] other) => Capture(Load(state, other));

    public CrdtValue Decode(byte[] state) => Load(state).Read(CrdtQuery.Scan(), out _);

    public string Show(byte[] state) => Decode(state).ToJson();

    private static CrdtStore Load(params byte[][] states)
    {
        var store = new CrdtStore();
        Array.ForEach(states, state => store.Merge(state));
        return store;
    }

    private static byte[] Capture(CrdtStore store)
    {
        var output = new ArrayBufferWriter<byte>();
        store.Capture(output);
        return output.WrittenSpan.ToArray();
    }
}
