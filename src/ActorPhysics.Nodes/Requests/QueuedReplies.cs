using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>Carries replies from a group loop to the router.</summary>
internal sealed class QueuedReplies(RequestRouter router, GroupLoop loop) : IRequestReplies
{
    /// <summary>Answers to reads are dropped while the loop has queued this much, since small queries can have large answers.</summary>
    public const long MaxQueuedBytes = 64 * 1024 * 1024;

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        var (status, place, repeated) = (outcome.Status, outcome.Place, outcome.Repeated);
        loop.Output.Add(result => router.Applied(request, new AppliedCommand { Status = status, Place = place, Repeated = repeated, Result = result }, frontier, proof), outcome.Result);
    }

    public void Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
    {
        if (!TryDropAnswer(request, level, answer.Length))
        {
            loop.Output.Add(copy => router.Served(request, outcome, copy, level, frontier, knownLagEntries, proof), answer);
        }
    }

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail) => loop.Output.Add(_ => router.Refused(request, refusal, leader, detail));

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration) =>
        loop.RunOnNode(() => router.MembershipChanged(request, coordinate, configuration));

    public void TransferCompleted(RequestToken request, LeaderHint leader) => loop.RunOnNode(() => router.TransferCompleted(request, leader));

    public void Respond(
        RequestToken request,
        ResponseOutcome outcome,
        string detail,
        LeaderHint leader,
        uint retryAfterMs,
        ReadOnlySpan<byte> result,
        RefusalCode code) =>
        loop.Output.Add(copy => router.Respond(request, outcome, detail, leader, retryAfterMs, copy, code), result);

    public void Respond(RequestToken request, in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        if (!TryDropAnswer(request, response.Level, response.Result.Length))
        {
            ProtoEncoding.Append<ClientResponse.Encoder, ClientResponse>(loop.Output.Buffer, response);
            loop.Output.Add(encoded =>
            {
                _ = ClientResponse.TryRead(encoded, out ClientResponse copy);
                router.Respond(request, copy, proof);
            });
        }
    }

    private bool TryDropAnswer(RequestToken request, ConsistencyLevel level, int bytes)
    {
        bool isDropped = level is not (ConsistencyLevel.None or ConsistencyLevel.StrongWrite or ConsistencyLevel.WeakWrite) && loop.Output.Bytes > MaxQueuedBytes;
        if (isDropped)
        {
            ReportDropped(request, bytes);
        }

        return isDropped;
    }

    private void ReportDropped(RequestToken request, int bytes) => loop.Output.Add(_ => router.AnswerDropped(request, bytes));
}
