using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Spaces;

/// <summary>A typed client of a space. The key selectors must return the same keys as the machine's own.</summary>
/// <param name="client">The connection to the cluster.</param>
/// <param name="space">The space's name.</param>
/// <param name="keyOfCommand">The key of a command.</param>
/// <param name="keyOfQuery">The key of a query.</param>
/// <param name="codecs">Those that the machine was registered with; JSON unless said otherwise.</param>
public sealed class MachineSpaceClient<TCommand, TResult, TQuery, TAnswer>(
    ActorPhysicsClient client,
    string space,
    Func<TCommand, SpaceKey> keyOfCommand,
    Func<TQuery, SpaceKey> keyOfQuery,
    StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
{
    private readonly StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> _codecs = codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json;

    public SpaceClient Space { get; } = new(client, space);

    /// <summary>Applies a command exactly once, in the group that owns its key; see <see cref="SpaceClient.WriteAsync"/>.</summary>
    public ValueTask<Reply<TResult>> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        MachineReplies.DecodeAsync(
            Space.WriteAsync(KeyOf(keyOfCommand(command)), MachineReplies.Encode(_codecs.Command, command), timeout, cancellation), _codecs.Result);

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<Reply<WeakWriteStatus>> ApplyWeakAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        Space.WriteWeakAsync(KeyOf(keyOfCommand(command)), MachineReplies.Encode(_codecs.Command, command), timeout, cancellation);

    /// <summary>Runs a query in the group that owns its key; see <see cref="SpaceClient.ReadAsync"/>.</summary>
    public ValueTask<Reply<TAnswer>> QueryAsync(TQuery query, ReadLevel level = default, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        MachineReplies.DecodeAsync(
            Space.ReadAsync(KeyOf(keyOfQuery(query)), MachineReplies.Encode(_codecs.Query, query), level, timeout, cancellation), _codecs.Answer);

    /// <summary>A command as a step of a transaction.</summary>
    public TransactionStep Do(TCommand command) => TransactionStep.Do(Space, KeyOf(keyOfCommand(command)), MachineReplies.Encode(_codecs.Command, command));

    /// <summary>Runs a query without a key on every shard; see <see cref="SpaceClient.ReadShardsAsync"/>.</summary>
    /// <returns>The shards' answers. They are of one moment if the level is that of a snapshot (<see cref="ActorPhysicsClient.ReadSnapshotAsync"/>).</returns>
    public async Task<IReadOnlyList<TAnswer>> QueryAllAsync(TQuery query, ReadLevel level = default, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ReadOnlyMemory<byte> encoded = MachineReplies.Encode(_codecs.Query, query);
        IReadOnlyList<ShardAnswer> shards = await Space.ReadShardsAsync(KeyRange.All, encoded, level, timeout, cancellation).ConfigureAwait(false);
        return [.. shards.Select(shard => MachineReplies.Decode(shard.Reply, _codecs.Answer).Result)];
    }

    private static byte[] KeyOf(SpaceKey key) => key.Bytes.ToArray();
}
