using System.Buffers;
using System.Collections.Immutable;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Bft;
using ActorPhysics.Hosting.Diagnostics;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Reports the status of the node's replicas. Used on the loop; states are hashed off it.</summary>
internal sealed class StatusReporter(NodeCore node)
{
    /// <summary>Reads the status now, and calls <paramref name="answer"/> on the loop: at once, or when the hashes are ready.</summary>
    /// <param name="only">One group, or <c>default</c> for all.</param>
    public void Answer(Requester requester, GroupId only, StatusOperation operation, Action<ReadOnlyMemory<byte>> answer)
    {
        NodeStatus status = Read(only, requester);
        status = operation.WithEvidence ? node.Evidence.AddTo(status, only, operation.WithDesign) : status;
        if (operation.WithDesign && node.Replicas.Find(only) is { Actor: not null } described)
        {
            status = status with { Groups = [.. status.Groups.Select(group => group with { Design = new DesignCard(described).Answers() })] };
        }
        else if (operation.WithDesign && only != default && node.Byzantine.Members(only).FirstOrDefault() is { } byzantine)
        {
            status = status with { Groups = [.. status.Groups.Select(group => group with { Design = BftReports.DesignOf(byzantine) })] };
        }

        if (!operation.WithStateHash)
        {
            answer(Encode(status));
            return;
        }

        IEnumerable<ReplicaActor> readable = node.Replicas.Actors
            .Where(replica => replica is { IsStopped: false, IsStateBroken: false, KeepsState: true } && (only == default || replica.Group == only));
        IEnumerable<(ReplicaActor?, ReplicatedStateCapture)> members =
            node.Byzantine.Members(only).Where(member => member.Driver is not null).Select(member => ((ReplicaActor?)null, member.Driver!.Executor.Capture()));
        node.Ports.Worker.Start(new HashJob(status, [.. readable.Select(replica => (replica, replica.CaptureState())), .. members], answer), node.Loop);
    }

    /// <param name="requester">Decides which addresses of nodes the status names.</param>
    public NodeStatus Read(GroupId only = default, Requester? requester = null) =>
        new(node.Id, node.Local.Cluster, node.Local.Run, node.Local.Software, [.. GroupsOf(only, requester)])
        {
            Nodes = [.. node.Directory.Nodes.Select(known => known with { Address = node.Directory.TextOf(known.Node, requester) })],
            ConfigGroup = node.Options.Config.Group,
            SupportsAssignedAuthority = true,
            DiskShortage = node.Capacity.Reading.DiskShortage ?? (only == default && node.Replicas.Actors.Any(replica => replica.IsDiskFull) ? "the journal finds no room" : ""),
            ClusterSplit = node.Ports.ClusterSplit?.Invoke() ?? "",
            GroupsStarted = node.Startup.Progress.Started,
            GroupsToStart = node.Startup.Progress.Total,
            GroupsSilent = only == default ? node.Replicas.Actors.Count(replica => replica.IsQuiescent) : 0,
        };

    private IEnumerable<GroupStatus> GroupsOf(GroupId only, Requester? requester) => OriginsOf(only).Select(origin => StatusOf(origin, requester)).OfType<GroupStatus>()
        .Concat(node.Byzantine.Members(only).Select(member => BftReports.StatusOf(node, member, requester))).Select(node.PoisonedPeers.Review).OrderBy(group => group.Group);

    private IEnumerable<GroupOrigin> OriginsOf(GroupId only) => only == default ? node.Origins.All : node.Origins.TryFind(only, out GroupOrigin? origin) ? [origin] : [];

    private GroupStatus? StatusOf(GroupOrigin origin, Requester? requester)
    {
        ImmutableArray<ReplicaStatus> inactive = [.. node.Registry.Of(origin.Id).Entries
            .Where(entry => entry.State == HostingState.Retired).Select(entry => Inactive(entry.Replica.Replica, ReplicaRole.Retired, entry.Reason))];
        HostedGroup? group = node.Replicas.Find(origin.Id);
        if (group?.Actor is { } actor)
        {
            return StatusOf(group, actor, inactive, requester);
        }

        ReplicaFitness fitness = group?.Fitness ?? ReplicaFitness.Fit;
        if (group is not null)
        {
            inactive = inactive.Insert(0, Inactive(group.Replica, group.StoppedBecause is null ? ReplicaRole.Starting : ReplicaRole.Stopped, group.StoppedBecause ?? ""));
        }
        else if (node.Replicas.LeftOutOf(origin) is var (replica, reason))
        {
            (inactive, fitness) = (inactive.Insert(0, Inactive(replica, ReplicaRole.Stopped, reason)), ReplicaFitness.Unfit);
        }

        // Without a running replica the configuration is unknown.
        return inactive.IsEmpty ? null : new GroupStatus(origin.Id, origin.Founding.Incarnation, origin.Name, default, default, ReplicaId.None, default, "", inactive)
        {
            HighestReplicaHere = node.Replicas.HighestOf(origin.Id),
            Fitness = fitness,
        };
    }

    private GroupStatus StatusOf(HostedGroup group, ReplicaActor actor, ImmutableArray<ReplicaStatus> retired, Requester? requester)
    {
        string? refusal = actor.Snapshots.Refusal is { } reason ? $"it cannot restore its leader's snapshot. {reason}" : null;
        GroupStatus status = ReplicaReport.StatusOf(actor, node.Id, group.Name, group.StoppedBecause ?? group.RetiredBecause ?? refusal ?? "");
        return status with
        {
            Replicas = status.Replicas.AddRange(retired.Where(replica => replica.Replica != actor.Replica)),
            LeaderAddress = node.Directory.TextOf(status.LeaderNode, requester),
            HighestReplicaHere = node.Replicas.HighestOf(status.Group),
            Fitness = group.Fitness,
            Activity = new((ulong)group.Commands, group.Traffic.Reads, group.Traffic.WriteLatency, (uint)actor.Outbox.Pending.Count, (uint)actor.Outbox.Dead.Count),
            Divergence = group.Digests?.Difference?.ToString() ?? "",
            Warnings = group.Warnings.Read(actor),
        };
    }

    private ReplicaStatus Inactive(ReplicaId replica, ReplicaRole role, string reason) =>
        new(replica, node.Id, role, IsLocal: true, default, default, default, default, default, default, LagEntries: 0, StateHash: null, StoppedBecause: reason);

    private static ReadOnlyMemory<byte> Encode(NodeStatus status)
    {
        var output = new ArrayBufferWriter<byte>();
        status.WriteTo(output);
        return output.WrittenMemory;
    }

    private sealed class HashJob(
        NodeStatus status, List<(ReplicaActor? Replica, ReplicatedStateCapture Capture)> captures, Action<ReadOnlyMemory<byte>> answer) : IBackgroundJob
    {
        private readonly List<(ReplicaActor Replica, InvariantViolationException Fault)> _broken = [];
        private NodeStatus _status = status;

        public void Run()
        {
            var hashes = new SortedDictionary<GroupId, AppliedStateHash>();
            foreach ((ReplicaActor? replica, ReplicatedStateCapture capture) in captures)
            {
                using (capture)
                {
                    try
                    {
                        hashes.Add(capture.Applied.Group, new AppliedStateHash(capture.ComputeHash().Value, capture.Applied.Index));
                    }
                    catch (InvariantViolationException fault) when (replica is not null)
                    {
                        // Hashing found the state damaged, so the replica must stop.
                        _broken.Add((replica, fault));
                    }
                    catch (Exception)
                    {
                        // This group is reported without a hash. Its next snapshot logs the reason.
                    }
                }
            }

            _status = _status with { Groups = [.. _status.Groups.Select(group => WithHash(group, hashes))] };
        }

        // The status is sent without hashes.
        public void Failed(Exception fault)
        {
        }

        public void RunOnLoop()
        {
            foreach ((ReplicaActor replica, InvariantViolationException fault) in _broken)
            {
                replica.Break(fault);
            }

            answer(Encode(_status));
        }

        private static GroupStatus WithHash(GroupStatus group, SortedDictionary<GroupId, AppliedStateHash> hashes) =>
            hashes.TryGetValue(group.Group, out AppliedStateHash hash)
                ? group with { Replicas = [.. group.Replicas.Select(replica => replica is { IsLocal: true, Role: not ReplicaRole.Retired } ? replica with { StateHash = hash } : replica)] }
                : group;
    }
}
