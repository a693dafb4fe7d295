using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>An effect on the outside world, as a state machine asked for it.</summary>
/// <param name="Destination">Who delivers it, by the name under which the hosts know its deliverer.</param>
/// <param name="OrderingKey">Effects of one key leave one after the other, in order; empty: in no order.</param>
public readonly record struct EmittedEffect(string Destination, string OrderingKey, ReadOnlyMemory<byte> Payload);

/// <summary>
/// What commands asked to have done in the outside world. The runtime lends one to every command that takes effect; a test of a machine gives its own:
/// <c>context with { Effects = new EffectBuffer() }</c>.
/// </summary>
public sealed class EffectBuffer
{
    private readonly List<EmittedEffect> _emitted = [];

    /// <summary>In the order in which they were asked for.</summary>
    public IReadOnlyList<EmittedEffect> Emitted => _emitted;

    /// <summary>Names an effect that a built-in machine keeps in its own store, as the outbox would name it.</summary>
    internal Func<ApplyContext, EffectId>? NextId { get; set; }

    /// <summary>Whether an operator has paused a queue, at this place of the log.</summary>
    internal Func<string, bool>? IsPaused { get; set; }

    /// <summary>Whether a destination is held after a restore or a forced recovery, at this place of the log.</summary>
    internal Func<string, bool>? AwaitsRelease { get; set; }

    public void Clear() => _emitted.Clear();

    internal void Add(EmittedEffect effect) => _emitted.Add(effect);
}
