using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Server.Reads;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Makes a leader's requests for unique values and stored names. Clients of other nodes wait for them, so they do
/// without the thread pool.
/// </summary>
internal sealed class ClaimClient(NodeCore node, EntityCaller ordinary, ShardReaders readers)
{
    private readonly Lazy<(OffPoolClient, EntityCaller)> _own = new(() =>
    {
        var connection = new OffPoolClient(node, ordinary.Client);
        var caller = new EntityCaller(connection.Client) { IsOfNode = true };
        caller.Local = readers.For(caller);
        return (connection, caller);
    });

    /// <inheritdoc cref="UniqueValues.ClaimAsync"/>
    public Task<UniqueClaim[]> ClaimAsync(EntityType type, ByteString entity, GainedValue[] gained) => gained is []
        ? Task.FromResult<UniqueClaim[]>([])
        : RunAsync(caller => UniqueValues.ClaimAsync(caller, type, entity, gained, UniqueValues.Timeout));

    public Task<TransactionOutcome> CommitAsync(List<TransactionStep> steps, TimeSpan timeout) =>
        RunAsync(caller => caller.Transactions.ExecuteAsync(steps, timeout, CancellationToken.None));

    public Task<T> RunAsync<T>(Func<EntityCaller, Task<T>> requests)
    {
        if (!node.Clock.IsRealTime)
        {
            return requests(ordinary);
        }

        (OffPoolClient connection, EntityCaller caller) = _own.Value;
        return connection.RunAsync(() => requests(caller));
    }
}
