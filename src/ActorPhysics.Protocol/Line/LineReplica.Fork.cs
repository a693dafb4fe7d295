using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Roles;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Line;

/// <content>How a replica is copied and told from others, for whoever explores what may happen.</content>
public sealed partial class LineReplica
{
    private LineReplica(LineReplica other)
    {
        _previousRun = other._previousRun;
        _isMetadataStored = other._isMetadataStored;
        _corrections = other._corrections;
        _state = other._state.Fork();
        _applier = other._applier.Fork(_state);
        _voter = new Voter(_state, this);
        _gateway = other._gateway.Fork(_state);
        _retainer = other._retainer.Fork(_state, _applier);
        _snapshots = other._snapshots.Fork(_state, _applier);
        _repair = other._repair.Fork(_state);
        _receiver = other._receiver?.Fork(_state);
        _role = other._role?.Fork(new RoleParts(_state, this, _receiver, _snapshots, _repair));
        _runRecord = other._runRecord;
        _announcedThrough = other._announcedThrough;
        _retired = other._retired;
    }

    /// <summary>An independent copy between two steps, so that a search can go both ways on from here.</summary>
    public LineReplica Fork() => new(this);

    /// <summary>
    /// Takes in everything that decides what this replica does from here on, given that no input comes before the digest's time. Replicas with
    /// equal fingerprints answer equal inputs with equal effects, up to the numbers of journal records, the random draws in deadlines and tokens,
    /// and which of several valid proofs an evidence names.
    /// </summary>
    public void DigestTo(StateDigest digest)
    {
        ArgumentNullException.ThrowIfNull(digest);
        _state.DigestTo(digest);
        _applier.DigestTo(digest);
        _gateway.DigestTo(digest);
        _retainer.DigestTo(digest);
        _snapshots.DigestTo(digest);
        _repair.DigestTo(digest);
        // The receiver of a former epoch is replaced before it is asked again.
        bool receives = _receiver?.Epoch == _state.Epoch;
        digest.Add(receives);
        if (receives)
        {
            _receiver!.DigestTo(digest);
        }

        digest.Add(_announcedThrough);
        digest.Add((ulong)RoleKind);
        _role?.DigestTo(digest);
        digest.Add(_state.Journal.Awaited(_runRecord));
    }
}
