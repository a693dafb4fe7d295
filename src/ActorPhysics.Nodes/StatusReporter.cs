using System.Buffers;
using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes;

/// <summary>Reports the status of the node's replicas. Used on the loop; states are hashed off it.</summary>
internal sealed class StatusReporter(NodeCore node)
{
    private readonly NewGroups _newGroups = new(node);

    /// <summary>Reads the status now, and calls <paramref name="answer"/> on the loop: at once, or when the hashes are ready.</summary>
    /// <param name="only">One group, or <c>default</c> for all.</param>
    public void Answer(Requester requester, GroupId only, StatusOperation operation, Action<ReadOnlyMemory<byte>> answer)
    {
        NodeStatus status = Read(only, requester, operation);
        if (operation.WithStateHash)
        {
            AnswerWithHashes(status, only, answer);
        }
        else
        {
            answer(Encode(status));
        }
    }

    /// <param name="requester">Decides which addresses of nodes the status names.</param>
    public NodeStatus Read(GroupId only = default, Requester? requester = null, StatusOperation asked = default)
    {
        StatusOperation ofGroups = asked with { WithDesign = asked.WithDesign && only != default };
        ILookup<bool, GroupStatus?> byNeedOfLeader = node.AllReplicas(only)
            .ToLookup(replica => replica.NeedsLeader, replica => replica.Status(ofGroups) is { } status ? status with { Fitness = replica.Fitness, Drain = replica.Drain } : null);
        IEnumerable<GroupOrigin> origins = only == default ? node.Origins.All : node.Origins.TryFind(only, out GroupOrigin? origin) ? [origin] : [];
        IEnumerable<GroupStatus> groups = byNeedOfLeader[true].OfType<GroupStatus>().Concat(origins.Where(each => node.Replicas.Find(each.Id) is null).Select(WithoutReplica))
            .Select(group => Complete(group, requester)).Where(group => !group.Replicas.IsEmpty).Select(node.PoisonedPeers.Review).OrderBy(group => group.Group);
        return new(node.Id, node.Local.Cluster, node.Local.Run, node.Local.Software, [.. only == default ? _newGroups.Review([.. groups]) : groups])
        {
            Leaderless = [.. byNeedOfLeader[false].OfType<GroupStatus>()],
            Nodes = [.. node.Directory.Nodes.Select(known => known with { Address = node.Directory.TextOf(known.Node, requester) })],
            ConfigGroup = node.Options.Config.Group,
            SupportsAssignedAuthority = true,
            GrowingSpaces = node.Control?.Policy.GrowingSpaces ?? [],
            GrowsConfigGroup = node.Control?.Policy.GrowsConfigGroup ?? false,
            Archive = node.Archive?.ReportedStatus,
            DiskShortage = node.Capacity.Reading.DiskShortage ?? (only == default && node.AllReplicas().Any(replica => replica.IsDiskFull) ? "the journal finds no room" : ""),
            CannotStore = !node.Fitness.CanStore,
            Application = only == default ? node.Entities?.Build ?? "" : "",
            ClusterSplit = node.Ports.ClusterSplit?.Invoke() ?? "",
            Waits = requester is not null && (only == default || only == node.Options.Config.Group) ? [.. node.Control?.Waits() ?? []] : [],
            ConfiguredGroups = only == default ? [.. node.Options.Groups.Select(group => group.Id)] : [],
            Problems = only == default ? [.. Problems(), .. Stalls(requester)] : [],
            Foundings = [.. FoundingsOf(only)],
            Unlinked = [.. node.Directory.Unlinked],
            GroupsStarted = node.Startup.Progress.Started,
            GroupsToStart = node.Startup.Progress.Total,
            GroupsSilent = only == default ? node.Replicas.Actors.Count(replica => replica.IsQuiescent) : 0,
            Evidence = asked.WithEvidence ? node.Evidence.Read(only, asked, requester?.Access) : null,
        };
    }

    /// <summary>A replica of this node, without its boundaries.</summary>
    public ReplicaStatus Local(ReplicaId replica, ReplicaRole role, string? stoppedBecause) =>
        new(replica, node.Id, role, IsLocal: true, default, default, default, default, default, default, LagEntries: 0, StateHash: null, stoppedBecause ?? "");

    /// <summary>Without a running replica the configuration is unknown.</summary>
    public static GroupStatus Inactive(GroupOrigin origin, params ImmutableArray<ReplicaStatus> replicas) =>
        new(origin.Id, origin.Founding.Incarnation, origin.Name, default, default, ReplicaId.None, default, "", replicas);

    private IEnumerable<FoundingStatus> FoundingsOf(GroupId only)
    {
        if (only == default)
        {
            return node.Foundings.All;
        }

        return only == node.Options.Config.Group && node.Foundings.Of(only) is { } founding ? [founding] : [];
    }

    /// <summary>
    /// Only the config group knows of a space whose replicas no node has accepted. Its state can lag: a new leader has yet to apply its log, and
    /// a shard serves before that is noted.
    /// </summary>
    private IEnumerable<SpaceRecord> SpacesBeingCreated()
    {
        if (node.Replicas.Find(node.Options.Config.Group)?.Leading is not { IsStopped: false, KeepsState: true } config)
        {
            return [];
        }

        ConfigState state = config.Machine<ConfigMachine>().State;
        return state.Spaces.Values.Where(space => space.Stage == SpaceStage.Founding && !space.Map.Shards.All(shard => Serves(shard.Group)));

        bool Serves(GroupId group) => state.Groups[group].Stage == GroupStage.Serving
            || (node.Replicas.Find(group)?.Actor is { IsStopped: false } replica && replica.LeaderNode != default);
    }

    private IEnumerable<NodeProblem> MissingArchive()
    {
        const string Problem =
            "there is no continuous backup. Set Physics__Archive (archive.address) to its address, or to 'none'";
        return node.Ports.Deployment == Deployment.Production
            && node.Options is { Archive.Address: null, Node.TakesReplicas: true }
            ? [new NodeProblem(Problem, BlocksReadiness: false) { IsOfArchive = true }]
            : [];
    }

    private IEnumerable<NodeProblem> Problems()
    {
        return SpacesBeingCreated()
            .Select(space => new NodeProblem($"the space '{space.Description.Name}' is being created, and does not serve yet", BlocksReadiness: false))
            .Concat(node.Fitness.Problems)
            .Concat(node.FoundingWatch.Problems)
            .Concat(node.FoundingConsent.Problems)
            .Concat(node.ClockWatch.Problems)
            .Concat(node.Archive?.Problems ?? [])
            .Concat(MissingArchive())
            .Concat(node.Scrubber.Problems)
            .Concat(node.DeclaredSpaces.Problems)
            .Concat(node.ExpectedShards.Problems)
            .Concat(node.Ports.HostProblem?.Invoke() is { } problem ? [new NodeProblem($"{node.Id}: {problem}", BlocksReadiness: true)] : []);
    }

    private IEnumerable<NodeProblem> Stalls(Requester? requester) => node.Ports.UsesEntities?.Invoke() == true && node.Entities is { } entities
        ? entities.FindStalls(showsData: requester?.Access?.Require(AccessRole.Read, EntityEnvelope.Name) is null)
        : [];

    private GroupStatus WithoutReplica(GroupOrigin origin) => node.Replicas.LeftOutOf(origin) is var (replica, reason)
        ? Inactive(origin, Local(replica, ReplicaRole.Stopped, reason)) with { Fitness = ReplicaFitness.Unfit }
        : Inactive(origin);

    /// <summary>Adds what the node knows and the replica does not.</summary>
    private GroupStatus Complete(GroupStatus group, Requester? requester)
    {
        ReplicaId own = group.Replicas.FirstOrDefault()?.Replica ?? ReplicaId.None;
        IEnumerable<HostingEntry> retired = node.Registry.Of(group.Group).Entries.Where(entry => entry.State == HostingState.Retired && entry.Replica.Replica != own);
        return group with
        {
            Replicas = group.Replicas.AddRange(retired.Select(entry => Local(entry.Replica.Replica, ReplicaRole.Retired, entry.Reason))),
            LeaderAddress = node.Directory.TextOf(group.LeaderNode, requester),
            HighestReplicaHere = new ReplicaId(Math.Max(own.Value, node.Replicas.HighestOf(group.Group).Value)),
        };
    }

    private static ReadOnlyMemory<byte> Encode(NodeStatus status)
    {
        var output = new ArrayBufferWriter<byte>();
        status.WriteTo(output);
        return output.WrittenMemory;
    }

    private static GroupStatus WithHash(GroupStatus group, SortedDictionary<GroupId, AppliedStateHash> hashes) => hashes.TryGetValue(group.Group, out AppliedStateHash hash)
        ? group with { Replicas = [.. group.Replicas.Select(replica => replica is { IsLocal: true, Role: not ReplicaRole.Retired } ? replica with { StateHash = hash } : replica)] }
        : group;

    private void AnswerWithHashes(NodeStatus status, GroupId only, Action<ReadOnlyMemory<byte>> answer)
    {
        List<(ReplicaActor? Actor, ReplicatedStateCapture? Capture)> states = [.. node.AllReplicas(only).Select(replica => ((replica as HostedGroup)?.Actor, replica.CaptureState()))];
        states.RemoveAll(state => state.Capture is null);
        SortedDictionary<GroupId, AppliedStateHash> hashes = [];
        List<(ReplicaActor Actor, InvariantViolationException Fault)> broken = [];
        node.RunBlocking(() => states.ForEach(state => Hash(state.Actor, state.Capture!)), _ =>
        {
            broken.ForEach(each => each.Actor.Break(each.Fault));
            answer(Encode(status with { Groups = [.. status.Groups.Select(group => WithHash(group, hashes))] }));
        });

        void Hash(ReplicaActor? actor, ReplicatedStateCapture capture)
        {
            using (capture)
            {
                try
                {
                    hashes.Add(capture.Applied.Group, new AppliedStateHash(capture.ComputeHash().Value, capture.Applied.Index));
                }
                catch (InvariantViolationException fault) when (actor is not null)
                {
                    // Hashing found the state damaged, so the replica must stop.
                    broken.Add((actor, fault));
                }
                catch (Exception)
                {
                    // This group is reported without a hash. Its next snapshot logs the reason.
                }
            }
        }
    }
}
