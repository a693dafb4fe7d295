using ActorPhysics.Client;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>
/// Does for local reads what the client does for other requests: it bounds their number, and limits each wait by the caller's own timer, so that
/// a replica that hangs holds nobody up. Thread-safe.
/// </summary>
internal sealed class LocalReadWaiter(EntityCaller caller)
{
    // Further reads go to the leader, where flow control slows them down.
    private const int MaxOpenReads = 1024;

    private readonly TimeSpan _patience = PatienceOf(caller);
    private int _open;

    public bool HasRoom => Volatile.Read(ref _open) < MaxOpenReads && !caller.Client.GetCore().Closing.IsCancellationRequested;

    public bool PrefersLeases => caller.Client.Options.PrefersLeases;

    /// <summary>How long a read waits for the local replica.</summary>
    public static TimeSpan PatienceOf(EntityCaller caller) => NodeConnection.BearableSilence(caller.Client.Options.AttemptTimeout);

    public static Reply<ReadOnlyMemory<byte>> ReplyOf(PeerAnswer answer) =>
        new(answer.Result, answer.Coordinate, default, answer.Frontier, ConsistencyLevel.StrongRead, answer.Proof, 0);

    /// <summary>By the client's map, which the leader's answer corrects if it is stale.</summary>
    public GroupId OwnerOf(ByteString key) => caller.FindGroup(key).GetValueOrDefault();

    public async ValueTask<TResult?> RunAsync<TResult>(LocalRead<TResult> read, TimeSpan timeout, CancellationToken cancellation)
        where TResult : class
    {
        cancellation.ThrowIfCancellationRequested();
        var deadline = new TimeLimit(caller.Clock, timeout);
        CallWatch? watch = CallWatch.Current;
        watch?.BeginCall();
        Interlocked.Increment(ref _open);
        try
        {
            // A caller with a short timeout keeps half of it for the leader.
            var patience = new TimeSpan(Math.Min(_patience.Ticks, TimeLimit.Finite(timeout).Ticks / 2));
            read.Start();
            Task waited = read.Result.WaitAsync(patience, caller.Clock, cancellation);
            await waited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            TResult? result = await (read.Result.IsCompleted ? read.Result : EndOverdueAsync(read, deadline, cancellation)).ConfigureAwait(false);
            read.Count(isServed: result is not null);
            return result;
        }
        finally
        {
            Interlocked.Decrement(ref _open);
            watch?.EndCall();
        }
    }

    private async Task<TResult?> EndOverdueAsync<TResult>(LocalRead<TResult> read, TimeLimit deadline, CancellationToken cancellation)
        where TResult : class
    {
        bool isWithdrawn = read.TryWithdraw(isLate: !cancellation.IsCancellationRequested);
        cancellation.ThrowIfCancellationRequested();
        if (isWithdrawn)
        {
            return null;
        }

        try
        {
            return await read.Result.WaitAsync(deadline.Remaining, caller.Clock, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new RequestTimedOutException("The handler did not return in time. It has changed nothing.");
        }
    }
}
