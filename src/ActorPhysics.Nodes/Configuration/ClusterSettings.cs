using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Effects;
using ActorPhysics.Nodes.Configuration.Binding;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Placement;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>The processes that work together. Every node of a cluster is given the same list.</summary>
public sealed record ClusterSettings
{
    /// <summary>Part of every handshake: nodes and clients of another cluster are turned away.</summary>
    [Identifier]
    public required string Id { get; init; }

    public required ImmutableArray<ClusterNodeSettings> Nodes { get; init; }

    /// <summary>Akka.NET only: the service under which Akka.Discovery lists the other nodes; null for none.</summary>
    public string? Discovery { get; init; }

    /// <summary>The name of that service's Akka.Remote port; null if the discovery method needs none.</summary>
    public string? DiscoveryPortName { get; init; }

    /// <summary>
    /// Where founding replicas take their first state from; null for nowhere. It is a folder that <c>actorphysics restore</c> unpacked, or, with
    /// <see cref="RestoreTo"/>, the address of an archive.
    /// </summary>
    public string? RestoreFrom { get; init; }

    /// <summary>
    /// The time to which an archive is restored, with its zone, or <c>latest</c>. The restored cluster's id overrides <see cref="Id"/>.
    /// </summary>
    public string? RestoreTo { get; init; }

    /// <summary>Whether a cluster that is restored from an archive starts with its timers, calls and effects paused.</summary>
    public bool RestoreHeld { get; init; }

    /// <summary>With <see cref="RestoreTo"/>: whether entities that were erased after that time come back too.</summary>
    public bool RestoreErased { get; init; }

    /// <summary>Whether a configured group is founded only when all its founders run on empty storage. Otherwise a quorum of them suffices.</summary>
    public bool NeedsAllFounders { get; init; } = true;

    /// <summary>The ids, separated by commas, of foundings that serve although a node holds an older one. A stopped node logs them.</summary>
    public string? KeepFounding { get; init; }
}

/// <summary>One process of the cluster.</summary>
public sealed record ClusterNodeSettings
{
    [Within("1", "9223372036854775807")]
    public required NodeId Id { get; init; }

    [Identifier]
    public required string Name { get; init; }

    /// <summary>Where peers and clients reach the node: one port serves both.</summary>
    public required HostPort Address { get; init; }
}

/// <summary>Which node of the cluster this process is, and how it runs.</summary>
public sealed record NodeSettings
{
    /// <summary>One of <see cref="ClusterSettings.Nodes"/>.</summary>
    [Within("1", "9223372036854775807")]
    public required NodeId Id { get; init; }

    /// <summary>The folder of this node's journal and snapshots, relative to the current directory. No other process may use it.</summary>
    public required string DataDir { get; init; }

    /// <summary>How many event loops run this node's groups. Null leaves it to the number of processors.</summary>
    [Within("1", "256")]
    public int? Loops { get; init; }

    /// <summary>How long an event loop looks for more work before it sleeps; null leaves it to the number of processors.</summary>
    [Within("0 ms", "10 ms")]
    public required TimeSpan? LoopSpin { get; init; }

    /// <summary>How long a stop may take to hand leadership over and flush before it is forced.</summary>
    [Within("0 ms", "1 h")]
    public required TimeSpan ShutdownTimeout { get; init; }

    /// <summary>How many groups begin at the same time when the node starts; the next follow when these know a leader.</summary>
    [Within("1", "100000")]
    public required int StartBatch { get; init; }

    /// <summary>The failure domain of the node, such as a rack or a data centre; null for none.</summary>
    [Identifier]
    public required string? Zone { get; init; }

    /// <summary>Of two nodes, one of twice the weight is given twice the replicas.</summary>
    [Within("1", "1000")]
    public required int Weight { get; init; }

    /// <summary>Whether the config group may place replicas on this node.</summary>
    public bool TakesReplicas { get; init; } = true;

    /// <summary>Whether the node watches for being slow or stalled, reports that, and gives up its leaders then.</summary>
    public bool JudgesFitness { get; init; } = true;

    /// <summary>How long a new group or space that does not serve keeps the node unready. During a rollout it may need the nodes that come later.</summary>
    [Within("0 s", "1 d")]
    public TimeSpan FoundingTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Where an Akka.NET node serves the client protocol, under the <see cref="TransportSettings"/>; null for nowhere.</summary>
    public HostPort? ClientAddress { get; init; }
}

/// <summary>The group that decides about nodes, spaces and the placement of replicas; the same on every node.</summary>
public sealed record ConfigSettings
{
    private readonly long? _splitAboveBytes;

    /// <summary>One of <see cref="NodeOptions.Groups"/>, whose machine is <see cref="MachineName"/>; group 0 where the cluster has none.</summary>
    [Within("0", "4294967295")]
    public required GroupId Group { get; init; }

    /// <summary>How often a node reports to the group's leader.</summary>
    [Within("10 ms", "1 h")]
    public required TimeSpan ReportInterval { get; init; }

    /// <summary>A node of which nothing was heard this long is absent: it gets no replicas, and its leaderships are given to others.</summary>
    [Within("100 ms", "1 d")]
    public required TimeSpan AbsentAfter { get; init; }

    /// <summary>A node of which nothing was heard this long is lost: its replicas are replaced.</summary>
    [Within("100 ms", "30 d")]
    public required TimeSpan RepairAfter { get; init; }

    /// <summary>Moves of replicas under way at once.</summary>
    [Within("1", "10000")]
    public required int MaxMoves { get; init; }

    /// <summary>State that is being copied by moves at once; a group that is larger is copied when nothing else is.</summary>
    [Within("1 KiB", "1 TiB")]
    public required long MaxMovingBytes { get; init; }

    /// <summary>Which nodes lead the groups of spaces.</summary>
    public required LeaderRule Leaders { get; init; }

    /// <summary>
    /// Whether a config group with fewer than three founders, and each space with <see cref="SpaceSetting.Grows"/>, grow to three copies
    /// as nodes join.
    /// </summary>
    public bool AutoGrow { get; init; } = true;

    /// <summary>Whether each space with <see cref="SpaceSetting.Splits"/> gets more shards as its data and the cluster grow.</summary>
    public bool AutoSplit { get; init; } = true;

    /// <summary>
    /// A shard with more state than this splits by itself. Unless it is set, entities on disk split above 1 GiB, and other shards above
    /// 32 MiB.
    /// </summary>
    [Within("1 KiB", "1 TiB")]
    [UnsetIfNull]
    public long SplitAboveBytes
    {
        get => _splitAboveBytes ?? SplitPolicy.DefaultCopyingBytes;
        init => _splitAboveBytes = value;
    }

    /// <summary>A space splits by itself into no more shards than this.</summary>
    [Within("1", "65536")]
    public int SplitUpToShards { get; init; } = 256;

    /// <summary>The state machine of the config group.</summary>
    public const string MachineName = "config";

    /// <summary>Whether the cluster has such a group.</summary>
    public bool IsOn => Group != default;

    /// <param name="spaces">Those that are created when they are missing.</param>
    internal ConfigPolicy ToPolicy(IEnumerable<SpaceSetting> spaces) => new()
    {
        AbsentAfter = AbsentAfter,
        PlanEvery = ReportInterval,
        Spaces = [.. spaces.Select(space => space.ToSpaceSettings())],
        GrowingSpaces = [.. spaces.Where(space => AutoGrow && space is { Grows: true, Mode: SpaceMode.Line }).Select(space => space.Name)],
        Splits = new SplitPolicy
        {
            Spaces = [.. spaces.Where(space => AutoSplit && space.Splits).Select(space => space.Name)],
            SplitAbove = new ByteSize(_splitAboveBytes ?? SplitPolicy.DefaultBytes),
            SplitCopyingAbove = new ByteSize(SplitAboveBytes),
            MostShards = SplitUpToShards,
        },
        Placement = new PlacementPolicy { RepairAfter = RepairAfter, MostMoves = MaxMoves, MostBytesUnderWay = new ByteSize(MaxMovingBytes), Leaders = Leaders },
    };
}

/// <summary>How a node fetches the keys that its groups take over from others.</summary>
public sealed record HandoffSettings
{
    /// <summary>Of one piece; each becomes one command of the taker's log.</summary>
    [Within("1 KiB", "512 KiB")]
    public required int PieceBytes { get; init; }

    /// <summary>What the node fetches of all parcels together, in bytes for each second.</summary>
    [Within("64 KiB", "64 GiB")]
    public required long MaxBytesPerSecond { get; init; }

    /// <summary>Parcels that the node fetches at the same time.</summary>
    [Within("1", "1024")]
    public required int MaxParcels { get; init; }
}

/// <summary>How a node looks after transactions of the groups that it leads.</summary>
public sealed record TransactionSettings
{
    /// <summary>How long a client is trusted to finish a transaction by itself; after that the node does it.</summary>
    [Within("10 ms", "1 h")]
    public required TimeSpan InDoubtAfter { get; init; }
}

/// <summary>How this node delivers the effects of groups that it leads.</summary>
public sealed record EffectSettings
{
    /// <summary>Web services that effects are posted to; a host may register deliverers of other kinds.</summary>
    [ElementDefaults("destination-defaults")]
    public required ImmutableArray<EffectDestinationSettings> Destinations { get; init; }

    /// <summary>How long an attempt may take.</summary>
    [Within("10 ms", "1 h")]
    public required TimeSpan Timeout { get; init; }

    /// <summary>Deliveries of one group to one destination under way at once.</summary>
    [Within("1", "10000")]
    public required int MaxInFlight { get; init; }

    /// <summary>The pause after a first failure; it doubles with each further one.</summary>
    [Within("1 ms", "1 h")]
    public required TimeSpan MinBackoff { get; init; }

    [Within("1 ms", "1 d")]
    public required TimeSpan MaxBackoff { get; init; }

    /// <summary>After so many failures under one leader an effect is given up.</summary>
    [Within("1", "1000000")]
    public required int MaxAttempts { get; init; }

    /// <summary>While a shard of entities has so many items in one queue, whatever would add to it waits.</summary>
    [Within("1", "1000000000")]
    public long MaxBacklog { get; init; } = 1_000_000;

    /// <summary>A logged attempt is lost once its node has been silent for so long. It cancels itself after two thirds of that.</summary>
    [Within("3 s", "1 h")]
    public TimeSpan MaxSilence { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long an orderly stop waits for the running calls of entities.</summary>
    [Within("0 s", "1 h")]
    public TimeSpan DrainTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>What single destinations have instead of the values above.</summary>
    [ElementDefaults("policy-defaults")]
    public ImmutableArray<DestinationPolicySettings> Policies { get; init; } = [];

    /// <exception cref="TransportConfigurationException">A file of certificates cannot be used.</exception>
    internal EffectDeliverers ToDeliverers(ILogger logger, TimeProvider time)
    {
        var deliverers = new EffectDeliverers();
        foreach (EffectDestinationSettings destination in Destinations)
        {
            var address = new Uri(destination.Url);
            if (destination.ToTls() is { } tls)
            {
                deliverers.Add(destination.Name, new HttpEffectDeliverer(TlsWebClient.Create(new TlsCredentials(tls, logger, time)), address));
            }
            else
            {
                deliverers.AddWebService(destination.Name, address);
            }
        }

        return deliverers;
    }

    internal OutboxPolicy ToPolicy() => new()
    {
        Timeout = Timeout,
        MostInFlight = MaxInFlight,
        MinBackoff = MinBackoff,
        MaxBackoff = MaxBackoff > MinBackoff ? MaxBackoff : MinBackoff,
        MostAttempts = (uint)MaxAttempts,
        MostBacklog = MaxBacklog,
    };
}

/// <summary>A web service that carries effects out.</summary>
public sealed record EffectDestinationSettings
{
    /// <summary>What state machines call it.</summary>
    [Identifier]
    public required string Name { get; init; }

    /// <summary>Where effects are posted.</summary>
    public required string Url { get; init; }

    /// <summary>A PEM or PKCS#12 file with the certificate that the node shows to the service; null for none.</summary>
    public required string? Certificate { get; init; }

    /// <summary>A PEM file with the private key; null when the certificate file holds it.</summary>
    public required string? Key { get; init; }

    /// <summary>The password of the PKCS#12 file or of the encrypted key; null for none.</summary>
    public required string? Password { get; init; }

    /// <summary>A PEM file with the authorities that the service's certificate must come from; set together with <see cref="Certificate"/>.</summary>
    public required string? Ca { get; init; }

    internal TlsOptions? ToTls() => Certificate is { } certificate && Ca is { } authorities
        ? new TlsOptions { CertificatePath = certificate, KeyPath = Key, Password = Password, AuthorityPath = authorities }
        : null;
}

/// <summary>Where this process accepts connections.</summary>
public sealed record ListenSettings
{
    /// <summary>Null means the node's own address in <see cref="ClusterSettings.Nodes"/>.</summary>
    public required HostPort? Address { get; init; }
}
