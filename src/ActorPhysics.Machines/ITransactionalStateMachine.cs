using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// What a state machine may say besides, so that transactions are cheap and respect its objections. Any machine takes part in transactions without this: its
/// state is then copied through a capture for each transaction, which costs time in proportion to all of it, and only bytes that make no sense to it abort one.
/// <para>A command of a transaction is applied as if it stood where its transaction was prepared in this group, on a state in which its key has not changed since:
/// its result then is its result for good. So it may depend on its own key and on the context alone, as <see cref="IPartitionedStateMachine"/> demands anyway.</para>
/// </summary>
[Experimental("APINTERNAL")]
public interface ITransactionalStateMachine : IReplicatedStateMachine
{
    /// <summary>A copy of the machine as it is, which later changes of either do not touch; null when there is no cheap one. On the replica's loop.</summary>
    IReplicatedStateMachine? Fork();

    /// <summary>
    /// What the machine holds under a key, nothing included, so that <see cref="PutBack"/> can undo commands about it: cheaper than a copy of the machine, where the state of a
    /// key is one immutable value. False when it is not; then commands are tried on a <see cref="Fork"/>.
    /// </summary>
    bool TryRemember(ReadOnlySpan<byte> key, out object? held)
    {
        held = null;
        return false;
    }

    /// <summary>Makes the key what it was when it was remembered.</summary>
    void PutBack(ReadOnlySpan<byte> key, object? held) => throw new NotSupportedException("Nothing was remembered.");

    /// <summary>
    /// Why a result means that the command was not carried out, so that no part of its transaction may be; null when it was carried out. A command that was
    /// objected to has changed nothing. The words are part of the history: the same on every replica.
    /// </summary>
    string? ObjectionIn(ReadOnlySpan<byte> command, ReadOnlySpan<byte> result);

    /// <summary>Whether the answer to a query that names no key may depend on this one. Such a query waits while a transaction that wrote the key is undecided.</summary>
    bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key);

    /// <summary>Whether a query promises only the writes that were acknowledged before it began. Later transactions then cannot starve it.</summary>
    internal bool PassesLaterLocks(ReadOnlySpan<byte> query) => false;

    /// <summary>
    /// The start of a key that stands for all keys which begin so; empty if there is none. A query may name such a
    /// <em>scope</em> as its key. A part that checks the query then keeps all those keys, absent ones too, as they are.
    /// </summary>
    internal ReadOnlySpan<byte> ScopeOf(ReadOnlySpan<byte> key) => [];

    /// <summary>
    /// Returns the result that a command will have at its transaction's commit, if that is certain without applying
    /// it and is no objection; otherwise null. No other command of the part has the same key.
    /// </summary>
    internal byte[]? ForeseeResult(in ApplyContext context, ReadOnlySpan<byte> command) => null;
}

/// <summary>
/// Makes transactions on a <see cref="StateMachine{TCommand,TResult,TQuery,TAnswer}"/> cheap, and lets a result abort one.
/// <see cref="ITransactionalStateMachine"/> states the full contract.
/// </summary>
public interface ITransactional<TCommand, TResult, TQuery, TAnswer>
{
    /// <summary>Returns an independent copy: usually a new instance that shares the immutable collections.</summary>
    StateMachine<TCommand, TResult, TQuery, TAnswer> Fork();

    /// <summary>Returns a reason to abort the transaction, or null if the command succeeded. A rejected command must have changed nothing.</summary>
    string? ObjectionIn(TResult result);
}
