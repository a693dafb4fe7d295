using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Spaces;

/// <summary>A typed client of a space. <see cref="ActorPhysicsClient.MachineSpace"/> takes its type arguments and keys from the machine.</summary>
public sealed class MachineSpaceClient<TCommand, TResult, TQuery, TAnswer>
{
    private readonly MachineClient<TCommand, TResult, TQuery, TAnswer> _machine;

    /// <summary>For a program that lacks the machine's class. The keys and codecs must be the machine's own; the default is JSON.</summary>
    public MachineSpaceClient(
        ActorPhysicsClient client, string space, Func<TCommand, SpaceKey> keyOfCommand, Func<TQuery, SpaceKey> keyOfQuery, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
        : this(client, new MachineKeys<TCommand, TQuery>(space, keyOfCommand, keyOfQuery), codecs, isPatient: false)
    {
    }

    internal MachineSpaceClient(ActorPhysicsClient client, MachineKeys<TCommand, TQuery> keys, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs, bool isPatient)
    {
        Space = new SpaceClient(client, keys.Space) { ScansWaitOutOverload = isPatient };
        _machine = new(new MachineChannel(client, group: default, Space.Route, isPatient), group: default, keys, codecs);
    }

    public SpaceClient Space { get; }

    /// <summary>Applies a command exactly once, in the group that owns its key; see <see cref="SpaceClient.WriteAsync"/>.</summary>
    public ValueTask<Reply<TResult>> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        _machine.ApplyAsync(command, timeout, cancellation);

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<Reply<WeakWriteStatus>> ApplyWeakAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        _machine.ApplyWeakAsync(command, timeout, cancellation);

    /// <summary>Runs a query in the group that owns its key; see <see cref="SpaceClient.ReadAsync"/>.</summary>
    public ValueTask<Reply<TAnswer>> QueryAsync(TQuery query, ReadLevel level = default, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        _machine.QueryAsync(query, level, timeout, cancellation);

    /// <summary>A command as a step of a transaction.</summary>
    public TransactionStep Do(TCommand command) => _machine.Do(command);

    /// <inheritdoc cref="MachineClient{TCommand, TResult, TQuery, TAnswer}.ReadAsync"/>
    public Task<TAnswer> ReadAsync(Transaction transaction, TQuery query, CancellationToken cancellation = default) => _machine.ReadAsync(transaction, query, cancellation);

    /// <inheritdoc cref="MachineClient{TCommand, TResult, TQuery, TAnswer}.ResultOf"/>
    public TResult ResultOf(TransactionOutcome outcome, TransactionStep step) => _machine.ResultOf(outcome, step);

    /// <summary>Runs a query without a key on every shard; see <see cref="SpaceClient.ReadShardsAsync"/>.</summary>
    /// <returns>The shards' answers. They are of one moment if the level is that of a snapshot (<see cref="ActorPhysicsClient.ReadSnapshotAsync"/>).</returns>
    public async Task<IReadOnlyList<TAnswer>> QueryAllAsync(TQuery query, ReadLevel level = default, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ReadOnlyMemory<byte> encoded = MachineReplies.Encode(_machine.Codecs.Query, query);
        IReadOnlyList<ShardAnswer> shards = await Space.ReadShardsAsync(KeyRange.All, encoded, level, timeout, cancellation).ConfigureAwait(false);
        return [.. shards.Select(shard => MachineReplies.Decode(shard.Reply, _machine.Codecs.Answer).Result)];
    }
}
