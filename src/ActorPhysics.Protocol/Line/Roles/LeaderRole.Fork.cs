using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Membership;

namespace ActorPhysics.Protocol.Line.Roles;

/// <content>How a leader is copied and told from others, for whoever explores what may happen.</content>
internal sealed partial class LeaderRole
{
    private LeaderRole(LeaderRole other, in RoleParts parts)
        : base(parts.State, parts.Roles)
    {
        _authority = other._authority;
        _replicator = new Replicator(parts.State);
        _peers = other._peers.ConvertAll(static peer => peer.Fork());
        _inSync = other._inSync?.Fork(parts.State, _peers);
        _reads = other._reads.Fork(parts.State, parts.Roles.Applier, _peers, _inSync);
        _repairs = other._repairs.Fork(parts.State, _reads);
        _membership = new MembershipDriver(parts.State);
        _silence = other._silence.Fork(parts.State, parts.Roles.Applier, _peers, _reads, _repairs, _inSync);
        _held = [.. other._held];
        _transfer = other._transfer;
        _latestTime = other._latestTime;
        _wet = other._wet.Fork();
    }

    public override Role Fork(in RoleParts parts) => new LeaderRole(this, in parts);

    public override void DigestTo(StateDigest digest)
    {
        TimeSpan limit = State.Options.ElectionTimeoutMaximum;
        digest.Add(_authority.LeaderEpoch);
        if (digest.IsMoot(MootPoints.Office))
        {
            return;
        }

        digest.AddUnordered(_peers, (each, peer) => peer.DigestTo(each, limit * LeavingPatience, limit * SnapshotPatience));
        _reads.DigestTo(digest);
        _repairs.DigestTo(digest);
        _silence.DigestTo(digest);
        digest.Add(_transfer is not null);
        _transfer?.DigestTo(digest);
        digest.Add(_latestTime.UnixMilliseconds);
        _wet.DigestTo(digest);
        _inSync?.DigestTo(digest);
    }
}
