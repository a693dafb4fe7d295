using System.Collections.Immutable;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Placement;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Requests;
using Akka.Configuration;

namespace ActorPhysics.Akka.Configuration;

/// <summary>The settings contradict themselves, or name what is not there. The message is one sentence for the operator.</summary>
public sealed class PhysicsConfigurationException(string message) : Exception(message);

/// <summary>A group that the settings name.</summary>
/// <param name="Members">The founding nodes, at least one.</param>
public sealed record GroupSetting(GroupId Id, string Name, string Machine, ImmutableArray<NodeId> Members);

/// <summary>What the section <c>actorphysics</c> of an actor system's configuration says; akka-reference.conf explains each setting.</summary>
public sealed record PhysicsSettings
{
    public const string SectionName = "actorphysics";

    public required string Cluster { get; init; }
    public required NodeId Node { get; init; }
    public required ImmutableArray<ClusterNodeStatus> Nodes { get; init; }
    public required string Zone { get; init; }
    public required int Weight { get; init; }
    /// <summary>Whether the config group may place replicas here; otherwise it does not know the node.</summary>
    public required bool TakesReplicas { get; init; }
    public required TimeSpan ShutdownTimeout { get; init; }
    public required TimeSpan RestartPause { get; init; }
    public required GroupId ConfigGroup { get; init; }
    public required TimeSpan ReportInterval { get; init; }
    public required ConfigPolicy Policy { get; init; }
    public required ImmutableArray<GroupSetting> Groups { get; init; }
    public required LineOptions Line { get; init; }
    public required SessionLimits Sessions { get; init; }
    public required IntakeBounds Intake { get; init; }
    public required int MaxCommandBytes { get; init; }
    public required int KeptSnapshots { get; init; }
    public required int SnapshotPartBytes { get; init; }
    /// <summary>How long a client is trusted to finish a transaction by itself.</summary>
    public required TimeSpan InDoubtAfter { get; init; }

    public required ImmutableArray<EffectDestination> Destinations { get; init; }
    public required TimeSpan EffectTimeout { get; init; }
    public required OutboxPolicy Outbox { get; init; }
    public required string Journal { get; init; }
    public required string SnapshotStore { get; init; }

    /// <summary>Whether trimmed messages leave the journal. Only where a former system of the node can never write again.</summary>
    public bool DeletesTrimmed { get; init; }

    /// <summary>The journal's SQLite file, where fencing checks may read it directly.</summary>
    internal Persistence.PluginDatabase? SqliteJournal { get; init; }

    /// <summary>The defaults of all settings, and the bindings of the serializer.</summary>
    public static Config Reference => ConfigurationFactory.FromResource("akka-reference.conf", typeof(PhysicsSettings).Assembly);

    /// <summary>As <see cref="Reference"/>, but snapshots are kept where the journal of this configuration is, unless it says otherwise.</summary>
    internal static Config ReferenceFor(Config system)
    {
        Config journal = system.GetConfig($"{SectionName}.journal");
        if (journal.IsNullOrEmpty())
        {
            return Reference;
        }

        string[] shared = [.. ((string[])["provider-name", "connection-string"]).Where(journal.HasPath).Select(key => $"{key} = {System.Text.Json.JsonSerializer.Serialize(journal.GetString(key))}")];
        return ConfigurationFactory.ParseString($"{SectionName}.snapshot-store {{ {string.Join(", ", shared)} }}").WithFallback(Reference);
    }

    /// <exception cref="PhysicsConfigurationException">What is said makes no sense.</exception>
    public static PhysicsSettings Read(Config system)
    {
        ArgumentNullException.ThrowIfNull(system);
        Config own = system.GetConfig(SectionName);
        int frameBytes = FrameBytesOf(system);
        ImmutableArray<ClusterNodeStatus> nodes = [.. Items(own, "cluster.nodes").Select(NodeOf)];
        var node = new NodeId((ulong)own.GetLong("node.id"));
        if (nodes.All(known => known.Node != node))
        {
            throw new PhysicsConfigurationException($"actorphysics.node.id is {node.Value}, and actorphysics.cluster.nodes has no such node");
        }

        TimeSpan interval = own.GetTimeSpan("config.report-interval");
        return new PhysicsSettings
        {
            Cluster = own.GetString("cluster.id"),
            Node = node,
            Nodes = nodes,
            Zone = own.GetString("node.zone"),
            Weight = own.GetInt("node.weight"),
            TakesReplicas = own.GetBoolean("node.takes-replicas"),
            ShutdownTimeout = own.GetTimeSpan("node.shutdown-timeout"),
            RestartPause = own.GetTimeSpan("node.restart-pause"),
            ConfigGroup = new GroupId((ulong)own.GetLong("config.group")),
            ReportInterval = interval,
            Policy = new ConfigPolicy
            {
                AbsentAfter = own.GetTimeSpan("config.absent-after"),
                PlanEvery = interval,
                Spaces = [.. Items(own, "spaces").Select(SpaceOf)],
                Placement = new PlacementPolicy
                {
                    RepairAfter = own.GetTimeSpan("config.repair-after"),
                    MostMoves = own.GetInt("config.max-moves"),
                    MostBytesUnderWay = new ByteSize(own.GetByteSize("config.max-moving-bytes") ?? 0),
                    Leaders = LeadersOf(own.GetString("config.leaders")),
                },
            },
            Groups = [.. Items(own, "groups").Select(GroupOf)],
            Line = LineOf(own, frameBytes),
            Sessions = SessionLimits.Default with { IdleTimeoutMs = (ulong)own.GetTimeSpan("protocol.session-timeout").TotalMilliseconds },
            Intake = new IntakeBounds(own.GetInt("protocol.max-waiting-requests"), Bytes(own, "protocol.max-batch-bytes", frameBytes / 2), own.GetInt("protocol.max-batch-commands")),
            MaxCommandBytes = Bytes(own, "protocol.max-command-bytes", frameBytes / 2),
            KeptSnapshots = Math.Max(2, own.GetInt("snapshots.keep")),
            SnapshotPartBytes = Bytes(own, "snapshots.part-bytes", int.MaxValue),
            InDoubtAfter = own.GetTimeSpan("transactions.in-doubt-after"),
            Destinations = EffectDestination.Read(Items(own, "effects.destinations")),
            EffectTimeout = own.GetTimeSpan("effects.timeout"),
            Outbox = OutboxOf(own),
            Journal = own.GetString("persistence.journal"),
            SnapshotStore = own.GetString("persistence.snapshots"),
            DeletesTrimmed = own.GetBoolean("persistence.delete-trimmed"),
        };
    }

    internal static int FrameBytesOf(Config system) => (int)(system.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size") ?? 128_000);

    private static LeaderRule LeadersOf(string rule) => rule switch
    {
        "spread" => LeaderRule.Spread,
        "together" => LeaderRule.Together,
        _ => throw new PhysicsConfigurationException($"actorphysics.config.leaders is '{rule}', and neither spread nor together"),
    };

    private static LineOptions LineOf(Config own, int frameBytes)
    {
        bool isQuiescent = own.GetBoolean("protocol.quiescence.enabled");
        long everyEntries = own.GetLong("snapshots.every-entries");
        var options = new LineOptions
        {
            HeartbeatInterval = own.GetTimeSpan("protocol.heartbeat-interval"),
            ElectionTimeoutMinimum = own.GetTimeSpan("protocol.election-timeout.min"),
            ElectionTimeoutMaximum = own.GetTimeSpan("protocol.election-timeout.max"),
            LeaseReads = own.GetBoolean("protocol.lease.enabled"),
            LeaseDuration = own.GetTimeSpan("protocol.lease.duration"),
            ClockDrift = new ClockDriftBound((uint)own.GetInt("protocol.lease.max-clock-drift-ppm")),
            QuiesceAfter = isQuiescent ? own.GetTimeSpan("protocol.quiescence.after") : null,
            MaximumBatchBytes = Bytes(own, "protocol.max-append-bytes", frameBytes / 2),
            SnapshotEveryBytes = own.GetByteSize("snapshots.every-log-bytes") ?? long.MaxValue,
            SnapshotEveryEntries = everyEntries > 0 ? everyEntries : long.MaxValue,
            SnapshotChunkBytes = Bytes(own, "snapshots.part-bytes", frameBytes / 2),
        };
        return options.Validate() is { } wrong ? throw new PhysicsConfigurationException($"the protocol cannot run as configured: {wrong}") : options;
    }

    private static OutboxPolicy OutboxOf(Config own)
    {
        (TimeSpan shortest, TimeSpan longest) = (own.GetTimeSpan("effects.min-backoff"), own.GetTimeSpan("effects.max-backoff"));
        return new OutboxPolicy
        {
            MostInFlight = Math.Max(1, own.GetInt("effects.max-in-flight")),
            MinBackoff = shortest,
            MaxBackoff = longest > shortest ? longest : shortest,
            MostAttempts = (uint)Math.Max(1, own.GetInt("effects.max-attempts")),
        };
    }

    private static int Bytes(Config own, string path, int most) => (int)Math.Clamp(own.GetByteSize(path) ?? 0, 1, most);

    private static IEnumerable<Config> Items(Config own, string path) => own.GetValue(path)?.GetArray().Select(item => item.ToConfig()) ?? [];

    private static ClusterNodeStatus NodeOf(Config node)
    {
        ulong id = (ulong)node.GetLong("id");
        return new ClusterNodeStatus(new NodeId(id), node.GetString("name", $"node-{id}"), node.GetString("address"));
    }

    private static GroupSetting GroupOf(Config group)
    {
        ulong id = (ulong)group.GetLong("id");
        string name = group.GetString("name", $"g{id}");
        IList<long> members = group.HasPath("members") ? group.GetLongList("members") : [];

        // "All nodes" would be another founding once a node is added, and two majorities without a common node could lead the group.
        return members.Count > 0
            ? new GroupSetting(new GroupId(id), name, group.GetString("machine", "kv"), [.. members.Select(member => new NodeId((ulong)member))])
            : throw new PhysicsConfigurationException($"actorphysics.groups: '{name}' must name its founding members, such as members = [1, 2, 3]; they stay as they are when nodes are added");
    }

    private static SpaceSettings SpaceOf(Config space) => new()
    {
        Name = space.GetString("name"),
        Specification = space.GetString("machine", "kv"),
        Sharding = space.GetString("sharding", "hash") == "ordered" ? ShardingKind.Ordered : ShardingKind.Hash,
        InitialShards = space.GetInt("shards", 1),
        InitialSplits = [.. (space.HasPath("split-keys") ? space.GetStringList("split-keys") : []).Select(SpaceKey.OfText)],
        Replicas = space.GetInt("replicas", 3),
        Witnesses = space.GetInt("witnesses", 0),
    };
}
