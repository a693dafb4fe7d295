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
    private (SimulatedDisk Disk, CausalSpaceRecord Space) _backup;
    private VersionVector _onDisk = new();
    private JournalSequence _scanned;
    private LogIndex _checkpoint;

    public CausalSite(int index, CausalSpaceRecord space)
    {
        (Index, Space) = (index, space);
        Disk = NewDisk();
        _backup = (NewDisk(), space);
    }

    public int Index { get; }

    public NodeId Node => new((ulong)Index + 1);

    public JournalStreamId Stream => new(Space.Group, new ReplicaId(Node.Value));

    public DiskCondition Condition { get; } = new();

    public SimulatedDisk Disk { get; }

    /// <summary>The member list that the node has stored.</summary>
    public CausalSpaceRecord Space { get; set; }

    public CausalProcess? Process { get; set; }

    /// <summary>What it has shown to clients and peers since its disk was last lost or damaged.</summary>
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

    public void Recovered(CausalHistory history) => (_onDisk, _scanned, _checkpoint) = (new VersionVector(history.Seen.Dots), Disk.Durable, Disk.Snapshots.Newest);

    /// <summary>No process may be running.</summary>
    public void BackUp()
    {
        _backup.Disk.CopyFrom(Disk);
        _backup.Space = Space;
    }

    public void Restore() => Spoil(() =>
    {
        Disk.CopyFrom(_backup.Disk);
        Space = _backup.Space;
    });

    public void Wipe() => Spoil(() => Disk.CopyFrom(NewDisk()));

    /// <summary>Harms the disk, which releases the node from what it has shown.</summary>
    public void Spoil(Action harm)
    {
        harm();
        Shown = new VersionVector();
    }

    private SimulatedDisk NewDisk() => new(Condition, watcher: null);
}
