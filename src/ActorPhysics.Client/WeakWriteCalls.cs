using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>The requests of a weak write: stage it at a replica, confirm its ticket, ask for its fate. Each may be retried freely.</summary>
internal static class WeakWriteCalls
{
    public static async Task<Reply<WeakWriteStatus>> WriteAsync(ActorPhysicsClient client, PendingRequest request, CancellationToken cancellation)
    {
        ClientCore core = client.GetCore();
        MonotonicTime deadline = request.Deadline;
        Reply<WeakWriteStatus> staged = Decode(await core.Submit(request, cancellation).ConfigureAwait(false));
        try
        {
            // The group's route leads to the node that has just answered.
            byte[] confirmation = new WeakWriteQuery(staged.Result.Ticket, Confirm: true).Encode();
            PendingRequest confirm = client.Prepare(RequestKind.WeakWriteQuery, staged.Result.Ticket.Group, confirmation, timeout: null);
            confirm.Deadline = deadline;
            return Decode(await core.Submit(confirm, cancellation).ConfigureAwait(false));
        }
        catch (Exception failure) when (failure is RequestException or OperationCanceledException or ObjectDisposedException)
        {
            // The confirmation may have arrived, so the caller needs the ticket.
            return staged.With(staged.Result with { Fate = WeakWriteFate.Unknown, Detail = failure.Message });
        }
    }

    /// <summary>Asks node after node, since the ticket's group may be gone and a node may be cut off from the ticket's.</summary>
    public static async Task<Reply<WeakWriteStatus>> FateAsync(ActorPhysicsClient client, WeakWriteTicket ticket, TimeSpan timeout, CancellationToken cancellation)
    {
        ClientCore core = client.GetCore();
        NodeLink[] links;
        lock (core.Gate)
        {
            links = [.. core.Links.OrderBy(link => link.Connection?.Node != ticket.Node).ThenBy(link => link.Connection is null || link.IsSuspect)];
        }

        Reply<WeakWriteStatus>? unknown = null;
        string trouble = "";
        MonotonicTime deadline = core.Now + TimeLimit.Finite(timeout);
        for (int i = 0; i < links.Length && core.Now < deadline; i++)
        {
            try
            {
                TimeSpan share = deadline.Since(core.Now) / Math.Min(2, links.Length - i);
                share = share < core.Options.RequestTimeout ? share : core.Options.RequestTimeout;
                NodeConnection connection = await links[i].ConnectAsync().WaitAsync(TimeLimit.ForTimer(share), core.Options.Clock, cancellation).ConfigureAwait(false);
                PendingRequest query = client.Prepare(RequestKind.WeakWriteQuery, ticket.Group, new WeakWriteQuery(ticket, Confirm: false).Encode(), share);
                Reply<WeakWriteStatus> reply = Decode(await core.SubmitTo(connection, query).AsTask().WaitAsync(cancellation).ConfigureAwait(false));
                if (reply.Result.Fate != WeakWriteFate.Unknown || connection.Node == ticket.Node)
                {
                    return reply;
                }

                unknown = reply;
            }
            catch (Exception failure) when (failure is DialException or TimeoutException or (RequestException and not RequestRefusedException { Outcome: ResponseOutcome.NotAuthorized }))
            {
                trouble = failure.Message;
            }
        }

        return unknown ?? throw new RequestTimedOutException(trouble);
    }

    private static Reply<WeakWriteStatus> Decode(in Reply<ReadOnlyMemory<byte>> reply) =>
        reply.With(WeakWriteStatus.Decode(reply.Result.Span) ?? throw new ReplyUnreadableException("expected the status of a weak write.", default));
}
