using System.Collections.Immutable;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Akka.Wal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Configuration.Hocon;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Configuration.Hocon;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Requests;
using Akka.Configuration;
using ConfigurationException = ActorPhysics.Hosting.Configuration.ConfigurationException;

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
    internal bool HasDirectLink { get; init; }
    internal bool StaysInMinority { get; init; }

    /// <summary>Whether the lowest founder may form an Akka cluster without votes at its first start.</summary>
    internal bool FormsAlone { get; init; }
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

    /// <summary>The settings model of both hosts, with sizes that fit Akka's frame. <see cref="Read"/> derives the public properties from it.</summary>
    public NodeOptions Options { get; private init; } = null!;

    /// <summary>The journal's SQLite file, where fencing checks may read it directly.</summary>
    internal Persistence.PluginDatabase? SqliteJournal { get; init; }

    /// <summary>The open write-ahead log, if that is the journal.</summary>
    internal WalStore? Wal { get; init; }

    internal TimeSpan WalRepairTimeout { get; init; }

    /// <summary>The defaults of all settings, and the bindings of the serializer.</summary>
    public static Config Reference => ConfigurationFactory.FromResource("akka-reference.conf", typeof(PhysicsSettings).Assembly);

    /// <summary>As <see cref="Reference"/>, parsed once. Akka.NET changes no configuration that it merges.</summary>
    internal static Config SharedReference { get; } = Reference;

    /// <summary>As <see cref="Reference"/>, but snapshots are kept where the journal of this configuration is, unless it says otherwise.</summary>
    internal static Config ReferenceFor(Config system)
    {
        Config journal = system.GetConfig($"{SectionName}.journal");
        if (journal.IsNullOrEmpty())
        {
            return SharedReference;
        }

        string[] shared = [.. ((string[])["provider-name", "connection-string"]).Where(journal.HasPath).Select(key => $"{key} = {System.Text.Json.JsonSerializer.Serialize(journal.GetString(key))}")];
        return ConfigurationFactory.ParseString($"{SectionName}.snapshot-store {{ {string.Join(", ", shared)} }}").WithFallback(SharedReference);
    }

    /// <exception cref="PhysicsConfigurationException">What is said makes no sense.</exception>
    public static PhysicsSettings Read(Config system)
    {
        ArgumentNullException.ThrowIfNull(system);
        try
        {
            system = system.WithFallback(SharedReference);
            return Of(new AkkaOptionsReader().Read(system), system.GetConfig(SectionName), FrameBytesOf(system));
        }
        catch (Exception wrong) when (wrong is ConfigurationException or NodeStartException)
        {
            throw new PhysicsConfigurationException(wrong.Message);
        }
    }

    /// <summary>Reads a HOCON file with includes and environment variables, which Akka's own parser does not resolve.</summary>
    /// <param name="warn">Is told of each optional include that is missing. By default that goes to standard error.</param>
    /// <exception cref="PhysicsConfigurationException">The file cannot be read or is not valid HOCON.</exception>
    public static Config LoadFile(string path, Action<string>? warn = null)
    {
        warn ??= static warning => Console.Error.WriteLine($"warning: {warning}");
        try
        {
            HoconObject root = HoconReader.ReadFile(path, new HoconReaderOptions { Warn = warning => warn(warning.ToString()) });
            return ConfigurationFactory.ParseString(root.Render());
        }
        catch (ConfigurationException wrong)
        {
            throw new PhysicsConfigurationException(wrong.Message);
        }
    }

    internal static int FrameBytesOf(Config system) => (int)(system.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size") ?? 128_000);

    private static PhysicsSettings Of(NodeOptions given, Config own, int frameBytes)
    {
        int Fit(int bytes) => Math.Min(bytes, frameBytes / 2);

        NodeOptions options = given with
        {
            UnrecordedSessions = own.HasPath("protocol.session-timeout")
                ? SessionLimits.Default with { IdleTimeoutMs = GroupPlan.SessionLimitsOf(given).IdleTimeoutMs }
                : SessionLimits.Default,
            Limits = given.Limits with { MaxCommandBytes = Fit(given.Limits.MaxCommandBytes) },
            Protocol = given.Protocol with { MaxBatchBytes = Fit(given.Protocol.MaxBatchBytes), MaxAppendBytes = Fit(given.Protocol.MaxAppendBytes) },
            Snapshots = given.Snapshots with { ChunkBytes = Fit(given.Snapshots.ChunkBytes), Keep = Math.Max(2, given.Snapshots.Keep) },

            // A piece becomes a command, together with its header.
            Handoffs = given.Handoffs with { PieceBytes = Math.Min(given.Handoffs.PieceBytes, frameBytes / 4) },
        };
        bool usesWal = own.GetString("persistence.journal") == WalSettings.Plugin;
        return new PhysicsSettings
        {
            Options = usesWal ? options with { Journal = WalSettings.SizesOf(options, own) } : options,
            Cluster = options.Cluster.Id,
            Node = options.Node.Id,
            Nodes = [.. options.Cluster.Nodes.Select(node => new ClusterNodeStatus(node.Id, node.Name, node.Address.ToString()))],
            Zone = options.Node.Zone ?? "",
            Weight = options.Node.Weight,
            TakesReplicas = options.Node.TakesReplicas,
            ShutdownTimeout = options.Node.ShutdownTimeout,
            RestartPause = Parse("node.restart-pause", key => own.GetTimeSpan(key)),
            HasDirectLink = Parse("node.direct-link", key => own.GetBoolean(key)),
            FormsAlone = Parse("node.forms-alone", key => own.GetBoolean(key)),
            StaysInMinority = Parse("node.stays-in-minority", key => own.GetBoolean(key)),
            ConfigGroup = options.Config.Group,
            ReportInterval = options.Config.ReportInterval,
            Policy = options.Config.ToPolicy(options.Spaces),
            Groups = [.. options.Groups.Select(group => new GroupSetting(group.Id, group.Name, group.Machine, group.Members))],
            Line = GroupPlan.LineOptionsOf(options),
            Sessions = GroupPlan.SessionLimitsOf(options),
            Intake = GroupPlan.IntakeOf(options),
            MaxCommandBytes = options.Limits.MaxCommandBytes,
            KeptSnapshots = options.Snapshots.Keep,
            SnapshotPartBytes = given.Snapshots.ChunkBytes,
            InDoubtAfter = options.Transactions.InDoubtAfter,
            Destinations = EffectDestination.Read(own.GetValue("effects.destinations").GetArray().Select(item => item.ToConfig())),
            EffectTimeout = options.Effects.Timeout,
            Outbox = options.Effects.ToPolicy(),
            Journal = own.GetString("persistence.journal"),
            SnapshotStore = usesWal ? WalSettings.SnapshotPluginFor(own.GetString("persistence.snapshots")) : own.GetString("persistence.snapshots"),
            WalRepairTimeout = Parse("wal.repair-timeout", key => own.GetTimeSpan(key, allowInfinite: false)),
            DeletesTrimmed = Parse("persistence.delete-trimmed", key => own.GetBoolean(key)),
        };
    }

    internal static T Parse<T>(string key, Func<string, T> read)
    {
        try
        {
            return read(key);
        }
        catch (Exception wrong) when (wrong is FormatException or NotSupportedException or ArgumentException or OverflowException)
        {
            throw new PhysicsConfigurationException($"{SectionName}.{key}: {wrong.Message}");
        }
    }
}
