using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>One step of a transaction, on one key: a command, or a query with its expected answer.</summary>
public sealed class TransactionStep
{
    private TransactionStep(string space, GroupId group, ReadOnlyMemory<byte> key) => (Space, Group, Key) = (space, group, key);

    /// <summary>Empty for a group outside of any space.</summary>
    internal string Space { get; }

    internal GroupId Group { get; }

    internal ReadOnlyMemory<byte> Key { get; }

    /// <summary>Null for a check.</summary>
    internal ReadOnlyMemory<byte>? Command { get; private init; }

    /// <summary>Null for a command.</summary>
    internal TransactionCheck? Check { get; private init; }

    internal bool IsWithoutResult { get; private init; }

    /// <summary>
    /// The same step with an empty entry in <see cref="TransactionOutcome.Results"/>. An objection still aborts the transaction. Such <c>kv</c> adds
    /// do not wait for each other on a hot key.
    /// </summary>
    public TransactionStep WithoutResult() => new(Space, Group, Key) { Command = Command, Check = Check, IsWithoutResult = true };

    /// <summary>A command for the group that owns the key. If its state machine objects to it, nothing of the transaction takes effect.</summary>
    /// <param name="space">The key's space.</param>
    /// <param name="key">The key that the command is about.</param>
    /// <param name="command">The state machine's command.</param>
    public static TransactionStep Do(SpaceClient space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> command)
    {
        ArgumentNullException.ThrowIfNull(space);
        return Do(space.Space, key, command);
    }

    /// <summary>A command for a key of the named space.</summary>
    public static TransactionStep Do(string space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> command)
    {
        ArgumentException.ThrowIfNullOrEmpty(space);
        return new TransactionStep(space, default, key) { Command = command };
    }

    /// <summary>A command for a group outside of any space.</summary>
    public static TransactionStep Do(GroupId group, ReadOnlyMemory<byte> command) => new("", group, default) { Command = command };

    /// <summary>Aborts the transaction unless a query on the key has this answer.</summary>
    public static TransactionStep Expect(SpaceClient space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> query, ReadOnlySpan<byte> answer)
    {
        ArgumentNullException.ThrowIfNull(space);
        return Expect(space.Space, key, query, answer);
    }

    /// <summary>Aborts the transaction unless a query on a key of the named space has this answer.</summary>
    public static TransactionStep Expect(string space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> query, ReadOnlySpan<byte> answer)
    {
        ArgumentException.ThrowIfNullOrEmpty(space);
        return new TransactionStep(space, default, key) { Check = new TransactionCheck(query, AnswerDigest.Of(answer)) };
    }

    /// <summary>Aborts the transaction unless a query on a group outside any space has this answer.</summary>
    public static TransactionStep Expect(GroupId group, ReadOnlyMemory<byte> query, ReadOnlySpan<byte> answer) =>
        new("", group, default) { Check = new TransactionCheck(query, AnswerDigest.Of(answer)) };
}

/// <summary>Transaction steps for spaces of the built-in <c>kv</c> machine. A step that the machine declines aborts the transaction.</summary>
public static class KvSteps
{
    /// <summary>Stores a value.</summary>
    public static TransactionStep Put(this KvSpaceClient space, string key, ReadOnlyMemory<byte> value) => Do(space, key, KvCommands.Put(key, value.Span));

    /// <summary>Removes a key.</summary>
    public static TransactionStep Delete(this KvSpaceClient space, string key) => Do(space, key, KvCommands.Delete(key));

    /// <summary>Stores a value; the transaction is aborted unless the present one is as expected, null standing for none.</summary>
    public static TransactionStep CompareAndSet(this KvSpaceClient space, string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value) => Do(
        space, key, expected is { } present ? KvCommands.CompareAndSet(key, present.Span, value.Span) : KvCommands.CompareAbsentAndSet(key, value.Span));

    /// <summary>Adds to a whole number; the transaction is aborted if the sum were below <paramref name="atLeast"/>.</summary>
    public static TransactionStep Add(this KvSpaceClient space, string key, long amount, long? atLeast = null) =>
        Do(space, key, KvCommands.Add(key, amount, atLeast));

    private static TransactionStep Do(KvSpaceClient space, string key, byte[] command)
    {
        ArgumentNullException.ThrowIfNull(space);
        return TransactionStep.Do(space.Space, System.Text.Encoding.UTF8.GetBytes(key), command);
    }
}
