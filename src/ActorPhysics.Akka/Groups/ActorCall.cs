using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Groups;

/// <summary>Carries one call of a typed client through the actor of a group or a space, and keeps the actor's reply for the caller.</summary>
/// <param name="space">Null for a group.</param>
internal sealed class ActorCall(IActorRef actor, string? space, CausalSession? session) : IMachineChannel
{
    private OperationReply? _reply;

    public ValueTask<Reply<ReadOnlyMemory<byte>>> WriteAsync(SpaceKey key, ReadOnlyMemory<byte> command, TimeSpan? timeout, CancellationToken cancellation) =>
        AskAsync(key, new StrongWrite(command, timeout ?? MachineCalls.Patience) { Token = session?.Token }, cancellation);

    public Task<Reply<WeakWriteStatus>> WriteWeakAsync(SpaceKey key, ReadOnlyMemory<byte> command, TimeSpan? timeout, CancellationToken cancellation) =>
        AskStatusAsync(key, new WeakWrite(command, timeout ?? MachineCalls.Patience) { Token = session?.Token }, cancellation);

    public ValueTask<Reply<ReadOnlyMemory<byte>>> ReadAsync(SpaceKey key, ReadOnlyMemory<byte> query, ReadLevel level, TimeSpan? timeout, CancellationToken cancellation)
    {
        GroupRead read = level.Level == ConsistencyLevel.Causal && session is null
            ? throw new InvalidOperationException("A causal read needs a session: use the reference that WithSession returns.")
            : new(query, timeout ?? MachineCalls.Patience, level.Level) { Within = TimeSpan.FromMilliseconds(level.MaxLagMs), WithinEntries = level.MaxLagEntries, Token = session?.Token };
        return AskAsync(key, read, cancellation);
    }

    public async Task<Reply<WeakWriteStatus>> AskStatusAsync(SpaceKey key, GroupOperation operation, CancellationToken cancellation) =>
        (await AskAsync(key, operation, cancellation).ConfigureAwait(false)).With(_reply!.WeakWrite!);

    /// <exception cref="OperationException">There is no result.</exception>
    public async Task<(T Result, OperationReply Reply)> EndAsync<T>(ValueTask<Reply<T>> call)
    {
        try
        {
            return ((await call.ConfigureAwait(false)).Result, _reply!);
        }
        catch (ReplyUnreadableException unreadable) when (_reply is not null)
        {
            throw MachineCalls.Unreadable(_reply, unreadable.Refusal);
        }
    }

    private async ValueTask<Reply<ReadOnlyMemory<byte>>> AskAsync(SpaceKey key, GroupOperation operation, CancellationToken cancellation)
    {
        object message = space is null ? operation : new SpaceOperation(space, key, operation);
        _reply = await MachineCalls.AskAsync(actor, operation, message, MachineCalls.Grace, cancellation).ConfigureAwait(false);
        if (operation is not WeakWrite)
        {
            // The actor of an older system drops the token.
            session?.Merge(_reply.Token ?? (_reply.IsDone ? CausalToken.Saturated : CausalToken.Empty));
        }

        return _reply.IsDone
            ? new(_reply.Result, _reply.Coordinate, _reply.Ordinal, _reply.Frontier, _reply.Level, _reply.Proof, _reply.KnownLagEntries)
            : throw new OperationException(_reply);
    }
}
