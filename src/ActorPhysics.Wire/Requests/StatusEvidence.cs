using System.Collections.Immutable;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Wire.Certificates;

namespace ActorPhysics.Wire.Requests;

/// <summary>What a node adds to its status for a diagnosis.</summary>
/// <param name="ElectionTimeout">The longest that it draws.</param>
/// <param name="Unlinked">The nodes to which it has no connection.</param>
internal sealed record NodeEvidence(TimeSpan ElectionTimeout, ImmutableArray<NodeId> Unlinked)
{
    /// <summary>What nearly all recent journal writes took at least, if that is slow for any disk; otherwise zero.</summary>
    public TimeSpan SlowWrite { get; init; }

    /// <summary>The certificate that expires first; null without TLS.</summary>
    public (string Subject, TimeSpan Left)? Certificate { get; init; }

    public ImmutableArray<CausalEvidence> Causal { get; init; } = [];

    public ImmutableArray<Protos.Bft.MemberEvidence> Byzantine { get; init; } = [];

    /// <summary>What is left until the quotas; null where that is unknown.</summary>
    public (long? MemoryBytes, long? DiskBytes) Room { get; init; }

    public ImmutableArray<ConsumerLag> Consumers { get; init; } = [];

    public static NodeEvidence? FromMessage(Protos.NodeEvidence? message) => message is null ? null
        : new(TimeSpan.FromMilliseconds(message.ElectionTimeoutMs), [.. message.UnlinkedNodes.Select(node => new NodeId(node))])
        {
            Causal = [.. message.Causal.Select(CausalEvidence.FromMessage)],
            Byzantine = [.. message.Byzantine],
            Room = (message.MemoryRoom?.Bytes, message.DiskRoom?.Bytes),
            Consumers = [.. message.Consumers.Select(lag => new ConsumerLag(lag.Space, lag.Stream, lag.Consumer, lag.Events))],
            SlowWrite = TimeSpan.FromMilliseconds(message.SlowWriteMs),
            Certificate = message.Certificate is { } certificate ? (certificate.Subject, TimeSpan.FromMinutes(certificate.MinutesLeft)) : null,
        };

    public Protos.NodeEvidence ToMessage() => new()
    {
        ElectionTimeoutMs = (uint)ElectionTimeout.TotalMilliseconds,
        UnlinkedNodes = { Unlinked.Select(node => node.Value) },
        Causal = { Causal.Select(space => space.ToMessage()) },
        Byzantine = { Byzantine },
        MemoryRoom = Room.MemoryBytes is { } memory ? new() { Bytes = memory } : null,
        DiskRoom = Room.DiskBytes is { } disk ? new() { Bytes = disk } : null,
        Consumers = { Consumers.Select(lag => new Protos.ConsumerLag { Space = lag.Space, Stream = lag.Stream, Consumer = lag.Consumer, Events = lag.Events }) },
        SlowWriteMs = (uint)SlowWrite.TotalMilliseconds,
        Certificate = Certificate is var (subject, left) ? new() { Subject = subject, MinutesLeft = int.CreateSaturating(Math.Floor(left.TotalMinutes)) } : null,
    };
}

/// <summary>How far a named consumer's committed position is behind the end of its stream.</summary>
internal sealed record ConsumerLag(string Space, string Stream, string Consumer, long Events);

/// <summary>A node's replica of a causal space.</summary>
/// <param name="Problem">Why it takes no writes; empty if it does.</param>
/// <param name="Events">Those that are durable there.</param>
/// <param name="Laggards">The members that hold its stability back.</param>
internal sealed record CausalEvidence(GroupId Group, string Name, string Problem, long Events, ImmutableArray<(NodeId Node, long Lacks, bool IsReachable)> Laggards)
{
    /// <summary>The answers to the design points, if they were asked for.</summary>
    public IReadOnlyList<string> Design { get; init; } = [];

    public static CausalEvidence FromMessage(Protos.CausalEvidence message) =>
        new(new GroupId(message.Group), message.Name, message.Problem, message.Events, [.. message.Laggards.Select(peer => (new NodeId(peer.Node), peer.Lacks, peer.IsReachable))])
        {
            Design = message.Design,
        };

    public Protos.CausalEvidence ToMessage() => new()
    {
        Group = Group.Value,
        Name = Name,
        Problem = Problem,
        Events = Events,
        Laggards = { Laggards.Select(peer => new Protos.CausalEvidence.Types.Laggard { Node = peer.Node.Value, Lacks = peer.Lacks, IsReachable = peer.IsReachable }) },
        Design = { Design },
    };
}

/// <summary>The digest of a machine's state at an index. Only digests with the same basis are comparable.</summary>
internal readonly record struct ReplicaDigest(ulong Value, LogIndex At, ulong Basis = 0);

/// <summary>What a replica adds to its status for a diagnosis. Lists hold the recent items, oldest first.</summary>
internal sealed record ReplicaEvidence
{
    public static ReplicaEvidence None { get; } = new();

    public EpochRuns Runs { get; init; } = EpochRuns.Empty;

    /// <summary>The leaders that it has known since it started, including itself.</summary>
    public ImmutableArray<(LeaderEpoch Epoch, ReplicaId Leader)> Leaders { get; init; } = [];

    /// <summary>Those of its retained log; empty if there is only one.</summary>
    public ImmutableArray<GroupConfiguration> Configurations { get; init; } = [];

    /// <summary>On a leader, the members that are to get a snapshot.</summary>
    public ImmutableArray<ReplicaId> Reseeding { get; init; } = [];

    public ImmutableArray<ReplicaDigest> Digests { get; init; } = [];

    /// <summary>In the config group, the handoffs under way.</summary>
    public ImmutableArray<(GroupId Giver, GroupId Taker, string Stage)> Handoffs { get; init; } = [];

    public static ReplicaEvidence? FromMessage(Protos.ReplicaEvidence? message) => message is null ? null : new()
    {
        Runs = EvidenceMapping.FromMessages(message.Runs) ?? EpochRuns.Empty,
        Leaders = [.. message.Leaders.Select(leader => (new LeaderEpoch(leader.Epoch), new ReplicaId(leader.Replica)))],
        Configurations = [.. message.Configurations.Select(each => ConfigurationMapping.TryFromMessage(each, out GroupConfiguration? read, out _) ? read : null).OfType<GroupConfiguration>()],
        Reseeding = [.. message.Reseeding.Select(replica => new ReplicaId(replica))],
        Digests = [.. message.Digests.Select(digest => new ReplicaDigest(digest.Value, new LogIndex(digest.Index), digest.Basis))],
        Handoffs = [.. message.Handoffs.Select(handoff => (new GroupId(handoff.Giver), new GroupId(handoff.Taker), handoff.Stage))],
    };

    public Protos.ReplicaEvidence ToMessage() => new()
    {
        Runs = { EvidenceMapping.ToMessages(Runs) },
        Leaders = { Leaders.Select(known => new Protos.ReplicaEvidence.Types.Leader { Epoch = known.Epoch.Value, Replica = known.Leader.Value }) },
        Configurations = { Configurations.Select(ConfigurationMapping.ToMessage) },
        Reseeding = { Reseeding.Select(replica => replica.Value) },
        Digests = { Digests.Select(digest => new Protos.ReplicaEvidence.Types.Digest { Value = digest.Value, Index = digest.At.Value, Basis = digest.Basis }) },
        Handoffs = { Handoffs.Select(handoff => new Protos.ReplicaEvidence.Types.Handoff { Giver = handoff.Giver.Value, Taker = handoff.Taker.Value, Stage = handoff.Stage }) },
    };
}
