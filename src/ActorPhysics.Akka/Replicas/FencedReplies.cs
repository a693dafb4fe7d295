using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Replicas;

/// <summary>
/// Holds back the answer to a certified read until the journal has shown that no later incarnation of the replica has begun. The leader counts itself in the
/// quorum that confirms the read, so it must still be the replica. Other replies rest on durable records, and pass at once.
/// </summary>
internal sealed class FencedReplies(IRequestReplies replies, JournalFence fence) : IRequestReplies
{
    public void Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
    {
        if (level == ConsistencyLevel.FollowerRead || fence.IsCertain)
        {
            replies.Served(request, outcome, answer, level, frontier, knownLagEntries, proof);
        }
        else
        {
            ServeAfterCheck(request, outcome, answer.ToArray(), level, frontier, knownLagEntries, proof);
        }
    }

    private void ServeAfterCheck(RequestToken request, QueryOutcome outcome, byte[] kept, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
    {
        fence.Ask(
            () => replies.Served(request, outcome, kept, level, frontier, knownLagEntries, proof),
            () => replies.Refused(request, Refusal.Unavailable, default, "the journal could not confirm that this replica is still the one"));
    }

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof) => replies.Applied(request, outcome, frontier, proof);

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail) => replies.Refused(request, refusal, leader, detail);

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration) => replies.MembershipChanged(request, coordinate, configuration);

    public void TransferCompleted(RequestToken request, LeaderHint leader) => replies.TransferCompleted(request, leader);
}
