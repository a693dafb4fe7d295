using ActorPhysics.Core.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Causal;
using ActorPhysics.Nodes.Replicas.Causal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Wire.Causal;

namespace ActorPhysics.Simulation.Causal;

/// <summary>A node across its processes, and what the judge knows of its disk without asking the replica.</summary>
internal sealed class CausalSite(SimulatedNode machine)
{
    private readonly NodeDisk _backup = new(machine.Condition);
    private bool _isBackupHarmed;
    private (NodeProcess? Process, HostedCausalReplica? Replica) _opened;
    private ulong _member;
    private VersionVector _onDisk = new();
    private JournalSequence _scanned;
    private LogIndex _checkpoint;

    public SimulatedNode Machine => machine;

    public NodeId Node => machine.Node;

    /// <summary>Null unless the running process has opened a replica.</summary>
    public HostedCausalReplica? Hosted
    {
        get => _opened.Process == machine.Process ? _opened.Replica : null;
        set => (_opened, Space) = ((machine.Process, value), value!.Space);
    }

    /// <summary>Null while it does not run.</summary>
    public CausalReplica? Replica => Hosted?.Driver?.Replica;

    /// <summary>That of the latest run, also after its end.</summary>
    public CausalDriver? Driver { get; private set; }

    /// <summary>The member list that the replica went by when the last turn ended. Set with <see cref="Hosted"/>.</summary>
    public CausalSpaceRecord Space { get; set; } = null!;

    /// <summary>How many events that run had, how many were its own, and how many stable, when the last turn ended.</summary>
    public (long Seen, ulong Written, long? Stable) Progress { get; set; }

    /// <summary>Whether a recovery has reason to find a loss.</summary>
    public bool IsHarmed { get; set; }

    private JournalStreamId Stream => _opened.Replica!.Stream;

    private SimulatedDisk Disk => machine.Disk.Of(Stream);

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
    public void Recovered(CausalDriver driver)
    {
        (VersionVector seen, ulong member) = (driver.Replica.History.Seen, driver.Storage.Member);
        (Driver, Progress) = (driver, (seen.Count, seen[driver.Replica.Origin], null));
        (_onDisk, _scanned, _checkpoint) = (new VersionVector(seen.Dots), Disk.Durable, Disk.Snapshots.Newest);
        (Shown, _member) = (member == _member ? Shown : new VersionVector(), member);

        // A journal reports its damage until the next append.
        IsHarmed = Disk.IsDamaged;
    }

    /// <summary>No process may be running.</summary>
    public void BackUp()
    {
        _backup.CopyFrom(machine.Disk);
        _isBackupHarmed = IsHarmed;
    }

    /// <summary>No replica can notice this, so it releases the node from what it has shown.</summary>
    public void Restore()
    {
        machine.Restore(_backup);
        (IsHarmed, Shown) = (_isBackupHarmed, new VersionVector());
    }
}
