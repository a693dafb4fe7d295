using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>A source of requests: a client, a peer, or this node itself.</summary>
internal abstract class Requester
{
    /// <summary>Assigned by <see cref="IRequestSink.Admit"/>, and never reused within a process.</summary>
    public ulong Id { get; set; }

    /// <summary>Requests accepted and not yet answered.</summary>
    public int Pending { get; set; }

    /// <summary>Null if it may ask for everything.</summary>
    public AccessPolicy? Access { get; set; }

    /// <summary>The requesting node; <c>default</c> for a client.</summary>
    public virtual NodeId Node => default;

    /// <summary>Whether it relies on a redirect to read an outbox from the leader.</summary>
    public virtual bool ReadsOutboxFromLeader => false;

    /// <summary>How many bytes of large answers may be on their way to it; 0 exempts it from <see cref="FlowControl"/>.</summary>
    public virtual int AnswerWindowBytes => 0;

    /// <summary>Null if it is exempt.</summary>
    public RequesterFlow? Flow { get; set; }

    /// <summary>Calls back, on any thread, once the responses so far have left this node. One call is open at a time.</summary>
    public virtual void WhenDelivered(Action delivered) => delivered();

    /// <summary>Stops or resumes taking its requests, if its transport can. Pauses nest.</summary>
    public virtual void PauseRequests(bool isPaused)
    {
    }

    /// <summary>Whether it has proved to be that node.</summary>
    public virtual bool MaySpeakFor(NodeId node) => node != default && node == Node;

    /// <summary>Where this requester reaches a node; null for the address that nodes use among themselves.</summary>
    public virtual string? AddressOf(NodeId node) => null;

    public abstract void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default);

    /// <param name="encoded">A response without a proof reference.</param>
    public virtual void RespondEncoded(ReadOnlySpan<byte> encoded, ReadOnlyMemory<byte> proof)
    {
        _ = ClientResponse.TryRead(encoded, out ClientResponse response);
        Respond(response, proof);
    }

    public void Respond(RequestId request, ResponseOutcome outcome, string detail) =>
        Respond(new ClientResponse { RequestId = request, Outcome = outcome, Detail = Encoding.UTF8.GetBytes(detail) });

    /// <summary>Stands in for a response whose result does not fit into a frame.</summary>
    protected static ClientResponse WithoutResult(in ClientResponse response) => new()
    {
        RequestId = response.RequestId,
        Outcome = response.Outcome == ResponseOutcome.Ok ? ResponseOutcome.ResultTooLarge : response.Outcome,
        Coordinate = response.Coordinate,
        Frontier = response.Frontier,
        Level = response.Level,
        Token = response.Token,
    };
}

/// <summary>Takes requests, and answers each once.</summary>
internal interface IRequestSink
{
    void Admit(Requester requester);

    void Accept(Requester requester, in ClientRequest request);

    /// <summary>Drops the responses that the requester is still owed.</summary>
    void Forget(Requester requester);
}
