using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>Carries a typed client's encoded calls to a group, or to the owner of a key in a space.</summary>
internal interface IMachineChannel
{
    ValueTask<Reply<ReadOnlyMemory<byte>>> WriteAsync(SpaceKey key, ReadOnlyMemory<byte> command, TimeSpan? timeout, CancellationToken cancellation);

    Task<Reply<WeakWriteStatus>> WriteWeakAsync(SpaceKey key, ReadOnlyMemory<byte> command, TimeSpan? timeout, CancellationToken cancellation);

    ValueTask<Reply<ReadOnlyMemory<byte>>> ReadAsync(SpaceKey key, ReadOnlyMemory<byte> query, ReadLevel level, TimeSpan? timeout, CancellationToken cancellation);
}

/// <summary>A space, and the keys of its machine's messages.</summary>
internal sealed record MachineKeys<TCommand, TQuery>(string Space, Func<TCommand, SpaceKey> OfCommand, Func<TQuery, SpaceKey> OfQuery)
{
    public static MachineKeys<TCommand, TQuery> Of<TResult, TAnswer>(IMachineContract<TCommand, TResult, TQuery, TAnswer> machine, string space)
    {
        ArgumentNullException.ThrowIfNull(machine);
        return new(space, command => Required(machine.KeyOfCommand(command)), query => Required(machine.KeyOfQuery(query)));

        SpaceKey Required(SpaceKey? key) => key ?? throw new InvalidOperationException($"The message has no key, so space '{space}' cannot route it.");
    }
}

/// <param name="space">Null for a group.</param>
/// <param name="isPatient">See <see cref="PendingRequest.IsPatient"/>.</param>
internal sealed class MachineChannel(ActorPhysicsClient client, GroupId group, SpaceRoute? space, bool isPatient) : IMachineChannel
{
    public ValueTask<Reply<ReadOnlyMemory<byte>>> WriteAsync(SpaceKey key, ReadOnlyMemory<byte> command, TimeSpan? timeout, CancellationToken cancellation) =>
        client.GetCore().Submit(Prepare(RequestKind.Command, key, command, timeout), cancellation);

    public Task<Reply<WeakWriteStatus>> WriteWeakAsync(SpaceKey key, ReadOnlyMemory<byte> command, TimeSpan? timeout, CancellationToken cancellation) =>
        WeakWriteCalls.WriteAsync(client, Prepare(RequestKind.WeakWrite, key, command, timeout), cancellation);

    public ValueTask<Reply<ReadOnlyMemory<byte>>> ReadAsync(SpaceKey key, ReadOnlyMemory<byte> query, ReadLevel level, TimeSpan? timeout, CancellationToken cancellation) =>
        client.GetCore().Submit(Prepare(RequestKind.Read, key, query, timeout, level), cancellation);

    private PendingRequest Prepare(RequestKind kind, SpaceKey key, ReadOnlyMemory<byte> payload, TimeSpan? timeout, ReadLevel level = default)
    {
        PendingRequest request = client.Prepare(kind, group, payload, timeout);
        (request.Space, request.Key, request.ReadLevel, request.IsPatient) = (space, key.Bytes.ToArray(), level, isPatient);
        return request;
    }
}
