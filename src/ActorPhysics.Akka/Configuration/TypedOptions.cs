using ActorPhysics.Akka.Leases;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration;
using Akka.Configuration;

namespace ActorPhysics.Akka.Configuration;

/// <summary>
/// Lays <see cref="ActorPhysicsOptions"/> over the actor system's configuration, where Akka and its plugins read them
/// too. They are then validated like any other setting.
/// </summary>
internal static class TypedOptions
{
    public const int ConfigGroup = 1000;

    private const string Tcp = "akka.remote.dot-netty.tcp";
    private const string RemovedNode = "removed";
    private const int DefaultVoters = 3;
    private const int MaxFounders = 64;

    /// <exception cref="PhysicsConfigurationException">The options contradict each other or the application's configuration.</exception>
    public static Config Over(ActorPhysicsOptions options, Config application)
    {
        application = application.WithFallback("actorphysics {}");
        Check(options, application);
        long self = options.NodeId ?? application.GetLong("actorphysics.node.id", 1);
        (long Id, string Address)[] nodes = options.DiscoveryService is null
            ? [.. options.Nodes.Select((address, index) => (index + 1L, address)).Where(node => node.address != RemovedNode)]
            : [(self, options.Address ?? RemotingAddress(application))];
        int founders = FoundersOf(options);
        bool hasGroups = options.HasGroups;
        (string Name, string Machine, long Id)[] groups = hasGroups ? [.. options.Groups, ("config", ConfigSettings.MachineName, ConfigGroup)] : [];
        var restore = RestoreSettings.Of(options, application);
        (string Key, object? Value)[] settings =
        [
            ("cluster.id", restore?.ClusterId ?? options.ClusterId),
            ("cluster.restore-from", restore?.Folder),
            ("cluster.restore-to", options.RestoreTo is "" ? null : options.RestoreTo),
            ("cluster.restore-held", options.RestoreHeld),
            ("cluster.restore-erased", options.RestoreErased),
            ("archive.address", options.Archive),
            ("archive.retention", options.ArchiveRetentionDays is { } days ? $"{days} d" : null),
            ("cluster.needs-all-founders", options.NeedsAllFounders),
            ("cluster.keep-founding", options.KeepFounding),
            ("cluster.discovery", options.DiscoveryService),
            ("cluster.nodes", List(nodes, node => ConfigValues.Of(("id", node.Id), ("address", node.Address)))),
            ("node.id", options.NodeId),
            ("node.takes-replicas", options.TakesReplicas),
            ("node.zone", options.Zone),
            ("node.independent", options.IsIndependent),
            ("node.client-address", options.ClientAddress),
            ("node.direct-link", options.DirectLink),
            ("node.stays-in-minority", options.StaysInMinority),
            ("node.needs-remote-tls", options.NeedsRemoteTls),
            ("node.loops", options.Loops),
            ("entities.handlers-on-nodes-only", options.HandlersOnNodesOnly),
            ("entities.local-reads", options.LocalReads),
            ("effects.drain-timeout", options.DrainSeconds is { } seconds ? $"{seconds} s" : null),
            ("http.address", options.HttpAddress),
            ("http.dashboard-token", options.DashboardToken),
            ("http.always-tls", options is { Tls: not null, HttpAddress: not null } ? true : null),
            ("transport.tls.enabled", options.Tls is null ? null : true),
            ("transport.tls.certificate", options.Tls?.Certificate),
            ("transport.tls.key", options.Tls?.Key),
            ("transport.tls.ca", options.Tls?.Ca),
            ("transport.tls.node-name-pattern", options.Tls?.NodeNamePattern),
            ("access.grants", List(options.Tls?.Admins ?? [], AdminGrantOf)),
            ("journal.connection-string", options.ConnectionString),
            ("journal.provider-name", options.ProviderName),
            ("persistence.journal", PluginOf(options.Journal)),
            ("wal.dir", options.WalDirectory),
            ("config.group", hasGroups ? ConfigGroup : null),
            ("config.auto-grow", options.AutoGrow),
            ("config.auto-split", options.AutoSplit),
            ("groups", List(groups, group => GroupOf(group, founders))),
            ("spaces", List(options.Spaces, space => ConfigValues.Of(
                ("mode", options.CausalSpaces.Contains(space.Name) ? "causal" : null),
                ("grows", space.Replicas is null && founders < DefaultVoters ? true : null),
                ("name", space.Name),
                ("machine", space.Machine),
                ("shards", space.Shards),
                ("replicas", space.Replicas ?? Math.Min(founders, DefaultVoters))))),
        ];
        Config config = ConfigValues.Of(settings.Select(setting => ($"actorphysics.{setting.Key}", setting.Value)))
            .WithFallback(application);
        config = options.DataDirectory is { } folder ? DataDirectory.AddTo(config, folder) : config;
        config = ConfigValues.Of(($"{Tcp}.enable-ssl", options.Tls?.CoversRemoting)).WithFallback(config);
        config = options.LeaseGroup is { } leases ? WithLeases(config, leases) : config;

        // With Akka's default on Linux, a node that is started twice shares its port and fences the running one.
        // With passive connections, a restarted node may never hear a peer that dialled it at the same moment.
        return WithRemoting(config, self).WithFallback(ConfigValues.Of(
            ($"{Tcp}.maximum-frame-size", "4 MiB"),
            ($"{Tcp}.tcp-reuse-addr", false),
            ("akka.remote.use-passive-connections", false)));
    }

    public static int FoundersOf(ActorPhysicsOptions options) => options.Founders ?? Math.Clamp(options.Nodes.Count, 1, DefaultVoters);

    private static void Check(ActorPhysicsOptions options, Config application)
    {
        bool discovers = options.DiscoveryService is not null;
        bool hasId = options.NodeId is not null || application.HasPath("actorphysics.node.id");
        bool hasGroups = options.HasGroups;
        bool listsNodes = options.Nodes.Count > 0;
        string? problem = FindRawText(options) ?? FindRawText(options.Tls, "Tls.") ?? options switch
        {
            { Archive: "" } =>
                "Archive is empty, as from a variable that is not set. Name the archive, or write 'none'",
            _ when !hasId && (discovers || options.Nodes.Count > 1) => "NodeId must be set: every node has a number of its own, the same at every start",
            _ when discovers && listsNodes => "set either Nodes or DiscoveryService",
            _ when listsNodes && options.NodeId > options.Nodes.Count =>
                $"NodeId is {options.NodeId}, and Nodes has only {options.Nodes.Count}. A node's id is its position there: write '{RemovedNode}' in the place of a removed node",
            { NodeId: > 0 and long id } when listsNodes && options.Nodes[(int)id - 1] == RemovedNode => $"NodeId is {id}, which Nodes lists as removed",
            { RestoreFrom.Length: > 0 } when options.Nodes.Take(FoundersOf(options)).Contains(RemovedNode) =>
                "a restore needs all founders, and Nodes lists one as removed: number the nodes from 1 again. If the restored cluster serves already, replace RestoreFrom with ClusterId",
            { Address: not null } when !discovers => "Address is for DiscoveryService; otherwise the node's address is its entry in Nodes",
            { Founders: null } when hasGroups && !listsNodes && (discovers || application.HasPath("actorphysics.cluster.nodes")) =>
                "Founders must be set: nodes 1 to that number found the groups",
            { Tls.Admins.Count: > 0 } when application.HasPath("actorphysics.access.grants") => "Tls.Admins would replace actorphysics.access.grants; keep one of the two",
            { Journal: { } kind } when !Enum.IsDefined(kind) => "Journal must be Sql or Wal",
            { Founders: < 1 or > MaxFounders } => $"Founders must be from 1 to {MaxFounders}",
            _ when listsNodes && options.Founders > options.Nodes.Count => $"Founders is {options.Founders}, and Nodes has only {options.Nodes.Count}",
            _ when (hasGroups && application.HasPath("actorphysics.groups") && !RestoreSettings.RepeatsGroupsOf(options, application))
                || (options.Spaces.Count > 0 && application.HasPath("actorphysics.spaces")) =>
                "groups and spaces are defined both here and in HOCON; keep one of the two",
            _ when options.Groups.Exists(group => group.Name == options.LeaseGroup && group.Machine != "kv") => $"leases need a kv group, which '{options.LeaseGroup}' is not",
            _ => null,
        };
        if (problem is not null)
        {
            throw new PhysicsConfigurationException($"{nameof(ActorPhysicsOptions)}: {problem}");
        }
    }

    /// <summary>A connection string is left out, because its password may have any characters.</summary>
    private static string? FindRawText(object? options, string prefix = "") => (
        from option in options?.GetType().GetProperties() ?? []
        where option.Name != nameof(ActorPhysicsOptions.ConnectionString)
        let value = option.GetValue(options)
        from text in value as IEnumerable<string?> ?? [value as string]
        let problem = RawText.FindProblem(text)
        where problem is not null
        select $"{prefix}{option.Name} {problem}").FirstOrDefault();

    // An empty use-lease is Akka's default, which earlier calls on the builder may have added.
    public static Config WithLeases(Config config, string group)
    {
        (string, object?) Use(string key) =>
            (key, string.IsNullOrEmpty(config.GetString(key)) ? PhysicsLease.ConfigPath : null);

        return ConfigValues.Of(
            Use("akka.cluster.singleton.use-lease"),
            Use("akka.cluster.sharding.use-lease"),
            ($"{PhysicsLease.ConfigPath}.group", group)).WithFallback(config);
    }

    private static Config WithRemoting(Config config, long self)
    {
        Config? own = config.GetValue("actorphysics.cluster.nodes")?.GetArray().Select(node => node.ToConfig()).FirstOrDefault(node => node.GetString("id") == $"{self}");
        bool hasPublicHost = config.GetString($"{Tcp}.public-hostname") is { Length: > 0 };
        return HostPort.TryParse(own?.GetString("address") ?? "", out HostPort address)
            ? config.WithFallback(ConfigValues.Of(
                ("akka.actor.provider", "cluster"),
                ($"{Tcp}.hostname", hasPublicHost ? "0.0.0.0" : address.Host),
                ($"{Tcp}.port", address.Port)))
            : config;
    }

    private static string RemotingAddress(Config config)
    {
        string Setting(string name) => new[] { $"public-{name}", name }.Select(key => config.GetString($"{Tcp}.{key}")).FirstOrDefault(value => value is not (null or "" or "0" or "0.0.0.0"))
            ?? throw new PhysicsConfigurationException($"{nameof(ActorPhysicsOptions)}: Address must be set, or the remoting's public {name} before WithActorPhysics");

        return $"{Setting("hostname")}:{Setting("port")}";
    }

    private static Config AdminGrantOf(string client) => ConfigValues.Of(("client", client), ("role", "admin"));

    private static Config GroupOf((string Name, string Machine, long Id) group, int founders) => ConfigValues.Of(
        ("id", group.Id), ("name", group.Name), ("machine", group.Machine), ("members", Enumerable.Range(1, founders)));

    private static string? PluginOf(PhysicsJournalKind? kind) => kind switch
    {
        null => null,
        PhysicsJournalKind.Wal => Wal.WalSettings.Plugin,
        _ => Persistence.PluginDatabase.Journal,
    };

    /// <summary>An empty list is null, so that it leaves the application's list in force.</summary>
    private static Config[]? List<T>(IEnumerable<T> items, Func<T, Config> fields) =>
        items.Select(fields).ToArray() is [_, ..] list ? list : null;
}
