using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Nodes.Groups;

/// <param name="Take">Null if the replica has stopped.</param>
internal sealed record FinalSnapshotOffer(ReplicatedState State, long StateBytes, LogIndex SnapshotThrough, Action<StopMail>? Take);

/// <summary>
/// The last step of an orderly stop: each replica of an application's machine takes a snapshot, so that the next build has no commands to replay.
/// So does each with its state on disk, where a checkpoint is cheap and a replay is slow.
/// </summary>
internal static class FinalSnapshots
{
    /// <summary>Ends within <c>snapshots.stop-timeout</c>, also if a machine blocks the loop.</summary>
    /// <param name="onLoop">Runs something on the node's loop.</param>
    /// <returns>False if the time ran out, so that a thread may still be in a machine's code.</returns>
    public static async Task<bool> TakeAsync(NodeCore node, Action<Action> onLoop)
    {
        TimeSpan limit = node.Options.Snapshots.StopTimeout;
        if (limit == TimeSpan.Zero)
        {
            return true;
        }

        using var timeout = new CancellationTokenSource(limit, node.Ports.Time);
        CancellationToken token = timeout.Token;
        var ordered = new TaskCompletionSource<List<Order>>(TaskCreationOptions.RunContinuationsAsynchronously);
        onLoop(() => ordered.SetResult(OrderAll(node, token)));
        List<Order> orders = [];
        try
        {
            orders = await ordered.Task.WaitAsync(token).ConfigureAwait(false);
            await Task.WhenAll(orders.Select(order => order.Outcome)).WaitAsync(token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            NodeLog.FinalSnapshotsTimedOut(node.Logger, limit);
        }

        foreach (Order order in orders)
        {
            if ((order.Outcome.IsCompleted ? await order.Outcome.ConfigureAwait(false) : "its snapshot was not finished in time") is { } reason)
            {
                NodeLog.LeftToReplay(node.Logger, order.Group, order.SnapshotThrough, reason);
            }
        }

        return !token.IsCancellationRequested;
    }

    private static List<Order> OrderAll(NodeCore node, CancellationToken timeout)
    {
        List<Order> orders = [];

        // One worker writes them in turn, and a large state must not use up the time of many small ones.
        foreach ((string name, FinalSnapshotOffer? offer) in node.AllReplicas().Select(replica => (replica.Name, Offer: replica.FinalSnapshot))
            .Where(each => each.Offer is { State: { IsLogOnly: false, Definition: { IsBuiltIn: false } or { Disk: not null } } })
            .OrderBy(each => each.Offer!.State.Definition.IsBuiltIn).ThenBy(each => each.Offer!.StateBytes))
        {
            var mail = new StopMail(timeout);
            orders.Add(new Order(name, offer!.SnapshotThrough.Value, offer.Take is null ? Task.FromResult<string?>("the replica has stopped") : mail.Outcome.Task));
            offer.Take?.Invoke(mail);
        }

        return orders;
    }

    private sealed record Order(string Group, ulong SnapshotThrough, Task<string?> Outcome);
}
