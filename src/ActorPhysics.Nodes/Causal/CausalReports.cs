using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Causal;

/// <summary>Describes this node's causal spaces: for clients that look for a replica, and for <c>status</c> and <c>history</c>.</summary>
internal static class CausalReports
{
    private const int MaxEvents = 200;

    public static InspectReply Of(NodeCore node, Requester requester, Inspect inspect)
    {
        var reply = new InspectReply { Node = node.Id.Value, IsVolatile = node.Ports.Replicas.IsVolatile };
        foreach (CausalItem item in node.Registry.Causal.Values.Where(item => !item.Space.IsDeleted && (inspect.Space.Length == 0 || inspect.Space == item.Space.Name)))
        {
            reply.Spaces.Add(Of(node, item, inspect.Space.Length > 0 ? (int)Math.Min(inspect.Events, MaxEvents) : 0));
            foreach (NodeId member in item.Space.Members)
            {
                reply.Addresses[member.Value] = node.Directory.TextOf(member, requester);
            }
        }

        return reply;
    }

    public static GroupStatus StatusOf(HostedCausalReplica hosted)
    {
        ReplicaRole role = hosted.Driver is not null ? ReplicaRole.Follower : hosted.StoppedBecause is null ? ReplicaRole.Starting : ReplicaRole.Stopped;
        ReplicaStatus own = hosted.Node.Status.Local(hosted.Stream.Replica, role, hosted.StoppedBecause);
        IEnumerable<ReplicaStatus>? laggards = hosted.Driver?.Replica.Laggards
            .Select(peer => own with { Replica = new ReplicaId(peer.Node.Value), Node = peer.Node, IsLocal = false, LagEntries = (ulong)peer.Lacks });
        return new GroupStatus(hosted.Id, default, hosted.Name, default, default, ReplicaId.None, default, "", [own, .. laggards ?? []])
        {
            SizeBytes = (ulong)(hosted.Driver?.Storage is { } storage ? storage.CheckpointBytes + storage.JournalBytes : 0),
            StateBytes = (ulong)(hosted.Driver?.Storage.StateBytes ?? 0),
            QuotaReached = hosted.QuotaReached ?? "",
        };
    }

    public static CausalEvidence EvidenceOf(HostedCausalReplica hosted, bool withDesign) => new(
        hosted.Id, hosted.Name, ProblemOf(hosted.Node, hosted.Node.Registry.Causal[hosted.Id]) ?? hosted.Driver?.QuotaReached ?? "", hosted.Driver?.Replica.Durable.Count ?? 0, [.. hosted.Driver?.Replica.Laggards ?? []])
    {
        Design = withDesign ? DesignCard.OfCausal(hosted.Node, hosted.Space) : [],
    };

    /// <summary>Why the node serves no clients of the space; null if it does.</summary>
    public static string? ProblemOf(NodeCore node, CausalItem item) => !item.Space.IsServedBy(node.Id) ? item.Space.WhyNotServedBy(node.Id) : node.Causal.Find(item.Group) switch
    {
        { Driver: { } driver } => driver.Stall ?? node.Fitness.JournalStall,
        { StoppedBecause: { } reason } => $"the replica on {node.Id} has stopped: {reason}",
        _ => $"the replica on {node.Id} is being recovered",
    };

    private static ReplicaReport Of(NodeCore node, CausalItem item, int events)
    {
        var report = new ReplicaReport
        {
            Space = CausalCodec.ToMessage(item.Space),
            Problem = ProblemOf(node, item) ?? "",
            IsRecovering = node.Causal.Find(item.Group) is { Driver: null, StoppedBecause: null },
            WasRemoved = item.HasCopy && !item.Space.IsServedBy(node.Id),
        };
        if (node.Causal.Find(item.Group) is not { Driver.Replica: var replica } hosted)
        {
            return report;
        }

        CausalHistory history = replica.History;
        VersionVector stable = replica.Stability?.Stable ?? new VersionVector();
        (report.Origin, report.SentBytes) = (replica.Origin, hosted.SentBytes);
        (report.Events, report.StableEvents, report.RetainedEvents) = (replica.Durable.Count, stable.Count, history.Log.Count);
        report.Keys = history.Store.KeyCount;
        report.Laggards.Add(replica.Laggards.Select(peer => new Laggard { Node = peer.Node.Value, Lacks = peer.Lacks, IsReachable = peer.IsReachable }));
        report.Newest.Add(history.Log.Events.Where(each => replica.Durable.Covers(each.Id)).TakeLast(events).Select(each => CausalCodec.Summarize(each, stable.Covers(each.Id))));
        return report;
    }
}
