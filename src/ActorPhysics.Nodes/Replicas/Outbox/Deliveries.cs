using ActorPhysics.Actors.Ports;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Nodes.Replicas.Outbox;

/// <summary>Gives an attempt the leader's proof that its effect is committed.</summary>
internal static class Deliveries
{
    /// <param name="owed">An entry whose state holds the effect.</param>
    /// <param name="runs">The epochs from that entry on.</param>
    public static EffectDelivery Certify(ReplicaActor leader, OutboundEffect effect, uint attempt, Coordinate owed, EpochRuns runs)
    {
        CommitCertificate commit = leader.LastCommit!;
        ConfigurationTrail trail = leader.Configurations;
        GroupConfiguration configuration = trail.Find(commit.ConfigEpoch, trail.NewestFrom) ?? trail.Newest;
        var token = new FencingToken(leader.Group, leader.Outbox.Generation, leader.Epoch);
        var evidence = new ExternalizationEvidence(effect.Id, owed, token, commit.Evidence, runs);
        return ExternalizationCertificate.TryProve(evidence, configuration, out CertificateRefusal? refusal) is { } certificate
            ? new EffectDelivery(effect, attempt, certificate, configuration)
            : throw new InvariantViolationException(InvariantNames.ExternalizationOnce, $"{effect.Id} cannot be proven to be due: {refusal}");
    }
}
