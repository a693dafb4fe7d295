using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Fingerprints;

namespace ActorPhysics.Protocol.Line.State;

// Copies and fingerprints, for the search of all interleavings.
internal sealed partial class ReplicaState
{
    private ReplicaState(ReplicaState other)
    {
        Self = other.Self;
        Position = other.Position;
        Options = other.Options;
        Configurations = other.Configurations;
        Run = other.Run;
        RunSeed = other.RunSeed;
        Metadata = other.Metadata;
        _settingsHash = other._settingsHash;
        _recovered = other._recovered;
        Epoch = other.Epoch;
        VotedFor = other.VotedFor;
        Leader = other.Leader;
        HandedOver = other.HandedOver;
        Log = other.Log.Fork();
        Boundaries = other.Boundaries.Fork();
        LatestCommit = other.LatestCommit;
        HeldCommit = other.HeldCommit;
        InSyncThrough = other.InSyncThrough;
        Snapshot = other.Snapshot;
        Damage = other.Damage;
        VoteFloor = other.VoteFloor;
        NeverAppliedFrom = other.NeverAppliedFrom;
        Journal = other.Journal.Fork();
        Random = other.Random.Fork();
        Now = other.Now;
        PromisedUntil = other.PromisedUntil;
        HeardUntil = other.HeardUntil;
        Lost = other.Lost;
        Allowance = other.Allowance;
        StandsLast = other.StandsLast;
        _records.AddRange(other._records);
        _gated.AddRange(other._gated);
        _trunkRecorded = other._trunkRecorded;
        _promiseRecord = other._promiseRecord;
    }

    public ReplicaState Fork() => new(this);

    /// <summary>The draws to come are left out: to a search, chance is one more input.</summary>
    public void DigestTo(StateDigest digest)
    {
        digest.Add(Self);
        digest.Add(Configuration.Group.Value);
        digest.Add(Configuration.Incarnation.Value);
        digest.Add(Configurations);
        digest.Add(Run);
        if (Metadata is not null)
        {
            digest.Add((ulong)Lineage.Stage);
            digest.Add(Lineage.Id);
            digest.Add(Metadata.Lease.Ticks);
        }

        digest.Add(Epoch);

        // Once the epoch's leader is known, nobody else gets a vote in it; only a restart forgets the leader.
        bool voteIsOver = digest.IsMoot(MootPoints.Restart) && !Leader.IsNone && Leader != Self;
        digest.Add(voteIsOver ? ReplicaId.None : VotedFor);
        digest.Add(Leader);
        digest.Add(HandedOver is not null);
        HandedOver?.DigestTo(digest);
        Log.DigestTo(digest);
        digest.Add(Boundaries.View);
        digest.Add(LatestCommit);
        digest.Add(HeldCommit);
        digest.Add(InSyncThrough.Index);
        digest.Add(Snapshot);
        digest.Add(Damage is { } damage ? damage.PromiseLost ? 2UL : 1UL : 0UL);
        digest.Add(VoteFloor);
        Journal.DigestTo(digest);
        digest.AddRemaining(PromisedUntil);
        digest.AddRemaining(HeardUntil);
        digest.AddUnordered(Lost, static (each, peer) => each.Add(peer));
        digest.Add(digest.IsMoot(MootPoints.Restart) ? LogIndex.Zero : _trunkRecorded);
        digest.Add(Journal.Awaited(_promiseRecord));
    }
}
