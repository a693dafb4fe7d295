using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Wire.Causal;

namespace ActorPhysics.Simulation.Causal;

/// <summary>A node across its processes: its disk, and what the judge knows of that disk without asking the replica.</summary>
internal sealed class CausalSite
{
    private readonly CausalMedium _backup = new();
    private CausalSpaceRecord _spaceOfBackup;
    private ulong _member;
    private VersionVector _onDisk = new();
    private JournalSequence _scanned;
    private LogIndex _checkpoint;

    public CausalSite(int index, CausalSpaceRecord space) => (Index, Space, _spaceOfBackup) = (index, space, space);

    public int Index { get; }

    public NodeId Node => new((ulong)Index + 1);

    public JournalStreamId Stream => new(Space.Group, new ReplicaId(Node.Value));

    public CausalMedium Medium { get; } = new();

    public DiskCondition Condition => Medium.Condition;

    public SimulatedDisk Disk => Medium.Disk;

    /// <summary>The member list that the node has stored.</summary>
    public CausalSpaceRecord Space { get; set; }

    public CausalProcess? Process { get; set; }

    /// <summary>What it has shown to clients and peers as its present member, and since its disk was last restored.</summary>
    public VersionVector Shown { get; private set; } = new();

    /// <summary>Those of its events that it has shown at any time. They were durable then.</summary>
    public VersionVector EverShown { get; } = new();

    /// <summary>The events that would survive a power cut now.</summary>
    public VersionVector ReadDisk()
    {
        if (Disk.Snapshots.Newest != _checkpoint)
        {
            _checkpoint = Disk.Snapshots.Newest;
            using ISnapshotReader reader = Disk.Snapshots.Open(Disk.Snapshots.List(Stream.Group, Stream.Replica)[0]).Reader!;
            byte[] content = new byte[reader.LengthBytes];
            _onDisk.Add(CausalCodec.DecodeCheckpoint(content.AsSpan(0, reader.Read(0, content))).Image.Seen);
        }

        foreach (StoredRecord record in _scanned == Disk.Durable ? [] : Disk.Records.Where(record => record.Sequence > _scanned && record.Sequence <= Disk.Durable))
        {
            _onDisk.Add(CausalCodec.DecodeEvents(record.Payload.Span).Select(stored => stored.Id));
        }

        _scanned = Disk.Durable;
        return _onDisk;
    }

    /// <summary>Only a replica that has noticed a loss, and is a new member for that, is released from what it has shown.</summary>
    public void Recovered(ulong member, CausalHistory history)
    {
        (_onDisk, _scanned, _checkpoint) = (new VersionVector(history.Seen.Dots), Disk.Durable, Disk.Snapshots.Newest);
        (Shown, _member) = (member == _member ? Shown : new VersionVector(), member);
    }

    /// <summary>No process may be running.</summary>
    public void BackUp()
    {
        _backup.CopyFrom(Medium);
        _spaceOfBackup = Space;
    }

    /// <summary>No replica can notice this, so it releases the node from what it has shown.</summary>
    public void Restore()
    {
        Medium.CopyFrom(_backup);
        (Space, Shown) = (_spaceOfBackup, new VersionVector());
    }
}
