using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// What transactions need of whoever brings commands to groups: a client has its connections, an actor system its remoting. All members are called from many
/// threads at once.
/// </summary>
public interface ITransactionCarrier
{
    /// <summary>Tells when a transaction begins, and how long things take.</summary>
    TimeProvider Clock { get; }

    /// <summary>How long a transaction may take unless its caller says otherwise.</summary>
    TimeSpan RequestTimeout { get; }

    /// <summary>How long a node may be silent before another one is asked.</summary>
    TimeSpan AttemptTimeout { get; }

    /// <summary>Has the group of a part apply a command about the transaction, wherever the part's key is by now. Repetitions are harmless, so it needs no session.</summary>
    /// <exception cref="RequestException">There is no answer; it says whether the command may have taken effect.</exception>
    Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation);

    /// <summary>Has the group of a key answer a query, linearizably.</summary>
    /// <exception cref="RequestException">There is no answer.</exception>
    Task<Reply<ReadOnlyMemory<byte>>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation);

    /// <summary>Has the group of a key answer a query as of a moment. Only snapshot isolation needs it.</summary>
    /// <exception cref="RequestException">There is no answer.</exception>
    Task<Reply<ReadOnlyMemory<byte>>> ReadAtAsync(LogTime moment, PartAnchor anchor, ReadOnlyMemory<byte> query, TimeSpan timeout, CancellationToken cancellation) =>
        throw new NotSupportedException($"{GetType().Name} does not support snapshot isolation.");

    /// <summary>A space's shard map: the one that is known, or, where <paramref name="isFresh"/>, one that is read from now on.</summary>
    /// <exception cref="RequestException">It could not be read.</exception>
    Task<ShardMap> MapOfAsync(string space, bool isFresh, TimeSpan timeout, CancellationToken cancellation);
}

/// <summary>A client's connections.</summary>
/// <param name="isPatient">See <see cref="PendingRequest.IsPatient"/>.</param>
internal class ClientTransactionCarrier(ActorPhysicsClient client, bool isPatient = false) : ITransactionCarrier
{
    public TimeProvider Clock => client.Options.Clock;
    public TimeSpan RequestTimeout => client.Options.RequestTimeout;
    public TimeSpan AttemptTimeout => client.Options.AttemptTimeout;

    public virtual Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(
        PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation)
    {
        PendingRequest request = client.PrepareFor(anchor, RequestKind.Command, payload, timeout, isPatient);
        request.CommandKind = kind;
        return client.GetCore().Submit(request, cancellation).AsTask();
    }

    public virtual Task<Reply<ReadOnlyMemory<byte>>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        client.GetCore().Submit(client.PrepareFor(anchor, RequestKind.Read, query, timeout: null, isPatient), cancellation).AsTask();

    public Task<Reply<ReadOnlyMemory<byte>>> ReadAtAsync(LogTime moment, PartAnchor anchor, ReadOnlyMemory<byte> query, TimeSpan timeout, CancellationToken cancellation)
    {
        PendingRequest request = client.PrepareFor(anchor, RequestKind.Read, query, timeout, isPatient);
        request.ReadLevel = ReadLevel.At(moment);
        return client.GetCore().Submit(request, cancellation).AsTask();
    }

    public Task<ShardMap> MapOfAsync(string space, bool isFresh, TimeSpan timeout, CancellationToken cancellation) =>
        client.MapOfAsync(client.RouteTo(space), isFresh, timeout, cancellation, isPatient);
}
