using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// A deterministic state machine at the level of bytes: what the runtime runs on every replica. Users usually write a
/// <see cref="StateMachine{TCommand,TResult,TQuery,TAnswer}"/> instead.
/// <para>The contract, because replicas agree on commands and each computes the state by itself:</para>
/// <list type="bullet">
/// <item>The result and the next state are functions of the state, the context and the command's bytes alone: no clock, random source,
/// culture, environment, thread, identity hash, nor the order of a hash-ordered collection. Floating point only where every replica runs
/// the same instructions.</item>
/// <item><see cref="Apply"/> is total: bytes that are no command are refused with the state untouched. An exception stops the replica
/// (invariant <c>StateMachineTotal</c>): nobody can tell how much of the state had changed, nor whether other replicas failed at the same
/// place. The log is kept, so a mended build applies the same command again from the last snapshot; or an operator quarantines it
/// (docs/operations/halted-replicas.md).</item>
/// <item>What counts as a command may only grow, and a build that understands a new one runs on every replica before the first is logged
/// (<see cref="IVersioned{TCommand,TQuery}"/>): otherwise old replicas halt until they are upgraded. Without <see cref="IPayloadValidator"/> they refuse what new ones apply, and diverge.</item>
/// <item>Calls come one at a time. The spans and writers are the caller's: none is kept after the call returns.</item>
/// </list>
/// </summary>
public interface IReplicatedStateMachine
{
    /// <summary>
    /// Applies one committed command. On <see cref="MachineOutcome.Refused"/> the state is untouched and what was written is the reason,
    /// in UTF-8.
    /// </summary>
    MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result);

    /// <summary>Answers from the state without changing it; runs between applies. On <see cref="MachineOutcome.Refused"/> what was written is the reason.</summary>
    MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer);

    /// <summary>
    /// An immutable view of the state as it is now, for a thread that writes it while applies go on here. Called on the replica's own loop,
    /// so it must be fast: share what is immutable, copy on write.
    /// </summary>
    IStateCapture Capture();

    /// <summary>Replaces the state of a fresh instance by a captured one. Called once, before any other call, possibly on another thread.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a state of this machine; the instance is then discarded.</exception>
    void Restore(Stream snapshot);
}

/// <summary>How a machine met a command or a query.</summary>
public enum MachineOutcome
{
    /// <summary>It took effect or was answered; also when the answer is an application's "no".</summary>
    Done = 0,

    /// <summary>The bytes make no sense to the machine.</summary>
    Refused = 1,
}

/// <summary>How a group met a query.</summary>
[Experimental("APINTERNAL")]
public enum QueryOutcome
{
    /// <summary>The machine answered.</summary>
    Answered = 0,

    /// <summary>The query makes no sense to the machine; what was written is the reason.</summary>
    Refused = 1,

    /// <summary>The group does not own the key, or not exactly the range that the asker named; what was written is a <see cref="Wire.Space.WrongShard"/>.</summary>
    WrongShard = 2,

    /// <summary>A transaction has written what is asked about and its fate is not known here, though perhaps to a client; what was written is a KeyLocked.</summary>
    KeyLocked = 3,

    /// <summary>The state at the moment that was asked about is not known here, not yet or not any more; what was written is a <see cref="Wire.Transactions.MomentRefusal"/>.</summary>
    TooStale = 4,
}

/// <summary>A state as it was at one moment. Disposed once, after it was written or given up.</summary>
public interface IStateCapture : IDisposable
{
    /// <summary>
    /// Writes the state. The bytes are a function of the state and not of the way it came about, so replicas with equal states write equal
    /// bytes. Called on a background thread.
    /// </summary>
    void WriteTo(Stream output);
}

/// <summary>A command's place and time in the log; the same on every replica.</summary>
/// <param name="Coordinate">The entry that carries the command.</param>
/// <param name="Ordinal">The command's place within the entry.</param>
/// <param name="Time">The entry's time; it never goes back along the log.</param>
public readonly record struct ApplyContext(Coordinate Coordinate, EntryOrdinal Ordinal, LogTime Time)
{
    private readonly int _versionsAfterFirst;

    /// <summary>
    /// The version that every replica of the group supports at this place of the log. Changed behaviour must depend on it, so that old entries replay as they
    /// did. Always 1 unless the machine is <see cref="IVersioned{TCommand,TQuery}"/>.
    /// </summary>
    public int MachineVersion { get => _versionsAfterFirst + 1; init => _versionsAfterFirst = value - 1; }

    /// <summary>
    /// The entry's time of day. It equals <see cref="Time"/>, unless wrong clocks had moved the log ahead: then this goes back at their correction,
    /// while <see cref="Time"/> stands still. Use it for dates and ages, and <see cref="Time"/> for an order.
    /// </summary>
    public LogTime TimeOfDay => RewoundTime ?? Time;

    /// <summary>The latest time that the log had before its time was set back.</summary>
    internal LogTime HighWater { get; init; }

    /// <summary>
    /// Whether the command belongs to a transaction that has committed. The machine has agreed to it before, and must not object now.
    /// </summary>
    internal bool IsDecided { get; init; }

    /// <summary>Where <see cref="Emit"/> puts effects; null where nothing takes effect, as when a transaction only asks what a command would result in.</summary>
    public EffectBuffer? Effects { get; init; }

    private LogTime? RewoundTime { get; init; }

    /// <summary>What a machine is shown. Only the built-in machines with timed work can cope with a time that goes back.</summary>
    internal ApplyContext For(IReplicatedStateMachine machine) =>
        HighWater > Time && machine is not ITimedMachine ? this with { Time = HighWater, RewoundTime = Time } : this;

    /// <summary>
    /// Emits an effect on another system, such as a payment or an email. It becomes part of the replicated state together with what the command
    /// changes, and is delivered by the group's leader when the entry is committed, with the same idempotency key in every retry
    /// (docs/design/outbox.md). A refused command has no effects.
    /// </summary>
    /// <param name="destination">The name of the deliverer, as the hosts registered it.</param>
    /// <param name="orderingKey">Effects with the same key are delivered in order; empty for no ordering.</param>
    /// <param name="payload">Copied.</param>
    public void Emit(string destination, string orderingKey, ReadOnlySpan<byte> payload)
    {
        ArgumentException.ThrowIfNullOrEmpty(destination);
        ArgumentNullException.ThrowIfNull(orderingKey);
        Effects?.Add(new EmittedEffect(destination, orderingKey, payload.ToArray()));
    }
}
