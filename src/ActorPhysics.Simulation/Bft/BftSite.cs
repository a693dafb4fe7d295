using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Bft;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Storage;

namespace ActorPhysics.Simulation.Bft;

/// <summary>A machine across its processes. Twins are two sites with one node id and key.</summary>
internal sealed class BftSite(SimulatedNode machine, GroupId group, bool isFaulty)
{
    private (NodeProcess? Process, HostedBftMember? Member) _opened;

    public SimulatedNode Machine => machine;

    public int Index => machine.Index;

    public NodeId Node => machine.Node;

    /// <summary>It counts among the f: it lies, or may lose its disk unnoticed.</summary>
    public bool IsFaulty => isFaulty;

    /// <summary>Null unless it lies.</summary>
    public Liar? Liar { get; set; }

    /// <summary>The signing keys that it has had, oldest first, as numbers for <see cref="SimulatedKeys"/>.</summary>
    public List<ulong> Keys { get; } = [machine.Node.Value];

    public ulong Key => Keys[^1];

    /// <summary>The key that was replaced last. The liars get it.</summary>
    public ulong? FormerKey => Keys is [.., var former, _] ? former : null;

    /// <summary>Its public keys file; null for the founding one.</summary>
    public BftGroup? PublicKeys { get; set; }

    /// <summary>It has lost records that it wrote under its present key.</summary>
    public bool HasForgotten { get; set; }

    public bool IsTwin { get; set; }

    /// <summary>A twin talks only to the sites on its side.</summary>
    public bool Side { get; set; }

    public SimulatedDisk Disk => field ??= machine.Disk.Of(new JournalStreamId(group, GroupFounding.ReplicaOn(Node)));

    /// <summary>Null while the member does not run.</summary>
    public BftDriver? Driver => _opened.Process == machine.Process ? _opened.Member?.Driver : null;

    /// <summary>How far the judge has read the disk.</summary>
    public JournalSequence Scanned { get; set; }

    /// <summary>The highest view that the judge has found there.</summary>
    public ulong DurableView { get; set; } = 1;

    public void Opened(HostedBftMember member) => _opened = (machine.Process, member);
}
