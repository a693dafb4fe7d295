using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Routing;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Connections;

/// <summary>The client's port for transport. It is called under the gate, and must <see cref="NodeLink.Attach"/> the connection that it returns.</summary>
/// <exception cref="DialException">The node cannot be used.</exception>
internal delegate Task<NodeConnection> NodeDialer(ClientCore core, NodeLink link);

/// <summary>A connection to one node, shared by all callers. It tracks the requests in flight; a subclass carries them.</summary>
internal abstract class NodeConnection(ClientCore core, NodeLink link)
{
    public NodeLink Link { get; } = link;

    /// <summary>The node at the other end; <c>default</c> until it has said so.</summary>
    public NodeId Node { get; set; }

    /// <summary>Whether a message can be lost while the connection stays open.</summary>
    public virtual bool IsLossy => false;

    protected ClientCore Core { get; } = core;

    /// <summary>Requests sent and not answered, oldest first.</summary>
    public RequestList InFlight { get; } = new();

    /// <summary>Requests that the node holds on purpose. They are not in <see cref="InFlight"/>.</summary>
    public RequestList LongPolls { get; } = new();

    /// <summary>When the node last said anything.</summary>
    public MonotonicTime LastHeard { get; protected set; } = core.Now;

    public bool IsClosed { get; private set; }

    /// <summary>A busy node answers some while others wait; one that answers nobody is believed for a part of the patience only.</summary>
    public static TimeSpan BearableSilence(TimeSpan patience) => patience / 4;

    /// <summary>How long the request had waited that was answered last; zero if it or its result was large.</summary>
    public TimeSpan LastWait { get; private set; }

    /// <summary>When the last large request or result was answered, and when that request had been sent.</summary>
    private (MonotonicTime At, MonotonicTime SentAt)? _lastLarge;

    /// <summary>Large transfers wait their turn at the node, so their delay does not show that it is behind. Call under the gate.</summary>
    public void NoteAnswer(PendingRequest request, int resultBytes)
    {
        if (request.IsLarge || resultBytes >= PendingRequest.LargeBytes)
        {
            (_lastLarge, LastWait) = ((LastHeard, request.SentAt), TimeSpan.Zero);
        }
        else if (!request.IsLongPoll)
        {
            LastWait = LastHeard - request.SentAt;
        }
    }

    /// <summary>Whether the node is still working through large transfers that were sent before the request. Asking again would only add to them.</summary>
    public bool IsQueuedAtNode(PendingRequest request, MonotonicTime now) =>
        _lastLarge is { } last && last.SentAt <= request.SentAt && now.Since(last.At) < Core.Options.AttemptTimeout;

    /// <summary>Whether a large request may go that way now. Each route may have one in flight, so a silent group blocks no other. Call under the gate.</summary>
    public bool HasWindowFor(GroupRoute route)
    {
        const int WindowBytes = 4 * 1024 * 1024;
        PendingRequest? request = InFlight.LargeBytes < WindowBytes ? null : InFlight.First;
        while (request is not null && !(request.Route == route && request.IsLarge))
        {
            request = request.Next;
        }

        return request is null;
    }

    /// <summary>Whether many requests wait, and answers come later than even a refusal should: the node does not get to read what it is sent. Call under the gate.</summary>
    public bool IsBehind
    {
        get
        {
            const int Many = 256;
            return InFlight.Count >= Many && LastWait > BearableSilence(Core.Options.AttemptTimeout);
        }
    }

    /// <summary>How long somebody has waited for an answer while nobody got any: the node may be paused or cut off. Call under the gate.</summary>
    public TimeSpan SilentFor(MonotonicTime now) => InFlight.First is { } oldest ? now.Since(MonotonicTime.Max(oldest.SentAt, LastHeard)) : TimeSpan.Zero;

    /// <summary>Begins a new attempt; false when too much is waiting to be sent already. Call under the gate.</summary>
    public bool TrySend(PendingRequest request, MonotonicTime now)
    {
        if (!HasRoomFor(request.Payload.Length))
        {
            return false;
        }

        Core.Pending.BeginAttempt(request);
        request.Connection = this;
        request.SentAt = now;
        (request.IsLongPoll ? LongPolls : InFlight).Add(request);
        Transmit(request, now);
        return true;
    }

    /// <summary>Sends the current attempt. A retransmission keeps the attempt's id, so a late answer to the first copy still counts. Call under the gate.</summary>
    public void Transmit(PendingRequest request, MonotonicTime now)
    {
        Write(request, new ClientRequest
        {
            RequestId = request.AttemptId,
            Group = request.Group,
            PatienceMs = (uint)Math.Clamp((request.Deadline - now).TotalMilliseconds, 1, uint.MaxValue),
            Kind = request.Kind,
            TraceParent = request.TraceParent,
            Token = request.CausalSession is { } session ? session.Token.Bytes : default,
        });
        request.TransmittedAt = now;
        request.Attempts++;
        request.OpenAttempts++;
    }

    /// <summary>Whether somebody waits for an answer who went that way. Call under the gate.</summary>
    public bool Owes(GroupRoute route)
    {
        PendingRequest? request = InFlight.First;
        while (request is not null && request.Route != route)
        {
            request = request.Next;
        }

        return request is not null;
    }

    /// <summary>Those that went one way. Call under the gate.</summary>
    public List<PendingRequest> UnansweredOf(GroupRoute route)
    {
        var unanswered = new List<PendingRequest>();
        for (PendingRequest? request = InFlight.First; request is not null; request = request.Next)
        {
            if (request.Route == route)
            {
                unanswered.Add(request);
            }
        }

        return unanswered;
    }

    /// <summary>Closes the connection; its requests go other ways. May be called any number of times, not under the gate.</summary>
    public void Close(string reason)
    {
        Core.ConnectionLost(this, reason);
        Release();
    }

    /// <summary>Marks the connection closed; false when it was. Call under the gate.</summary>
    public bool MarkClosed()
    {
        bool was = IsClosed;
        IsClosed = true;
        return !was;
    }

    protected virtual bool HasRoomFor(int payloadBytes) => true;

    /// <summary>Queues a request. It is called under the gate, so it must neither block nor deliver a response.</summary>
    /// <param name="envelope">The request without its operation.</param>
    protected abstract void Write(PendingRequest request, in ClientRequest envelope);

    /// <summary>Frees what the transport holds.</summary>
    protected virtual void Release()
    {
    }
}
