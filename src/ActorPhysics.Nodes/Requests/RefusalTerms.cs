using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>What a refused requester is told: why, and how long to wait before it tries again.</summary>
internal static class RefusalTerms
{
    public const uint OverloadedRetryMs = 25;

    private const uint NoLeaderRetryMs = 50;

    public static (uint RetryAfterMs, string Reason) Of(Refusal refusal, LeaderHint leader, string? detail) => refusal switch
    {
        Refusal.NotLeader => (leader.Node == default ? NoLeaderRetryMs : 0, "this replica does not lead"),
        Refusal.Overloaded => (OverloadedRetryMs, "too much is uncommitted"),
        Refusal.OutcomeUnknown => (NoLeaderRetryMs, "the leader was deposed before the command was committed; it may commit still"),
        Refusal.NoLease => (NoLeaderRetryMs, "the leader holds no lease"),
        Refusal.TransferFailed => (0u, $"leadership was not handed over: {detail ?? "the target is no voter, or it did not take over in time"}"),
        Refusal.ConfigurationConflict => (0u, detail ?? "the group's configuration is another one"),
        Refusal.BadMembership => (0u, detail ?? "the group cannot be configured like that"),
        _ => (NoLeaderRetryMs, detail ?? "leadership could not be confirmed, or the replica is not in service"),
    };

    public static uint RetryAfterMs(RequestRefusal refusal) => refusal.Outcome switch
    {
        ResponseOutcome.Unavailable => NoLeaderRetryMs,
        ResponseOutcome.Overloaded => OverloadedRetryMs,
        _ => 0,
    };
}
