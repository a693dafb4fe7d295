using ActorPhysics.Akka.Leases;
using ActorPhysics.Hosting.Configuration;
using Akka.Configuration;
using static ActorPhysics.Hosting.Configuration.Hocon.HoconTree;

namespace ActorPhysics.Akka.Configuration;

/// <summary>Turns <see cref="ActorPhysicsOptions"/> into HOCON, which is then validated like any other.</summary>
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
        string members = string.Join(", ", Enumerable.Range(1, founders));
        bool hasGroups = options.HasGroups;
        (string Name, string Machine, long Id)[] groups = hasGroups ? [.. options.Groups, ("config", ConfigSettings.MachineName, ConfigGroup)] : [];
        var restore = RestoreSettings.Of(options, application);
        (string Key, string? Value)[] settings =
        [
            ("cluster.id", Text(restore?.ClusterId ?? options.ClusterId)),
            ("cluster.restore-from", Text(restore?.Folder)),
            ("cluster.restore-to", Text(options.RestoreTo is "" ? null : options.RestoreTo)),
            ("cluster.restore-held", Switch(options.RestoreHeld)),
            ("cluster.restore-erased", Switch(options.RestoreErased)),
            ("archive.address", Text(options.Archive)),
            ("archive.retention", options.ArchiveRetentionDays is { } days ? $"{days} d" : null),
            ("cluster.needs-all-founders", Switch(options.NeedsAllFounders)),
            ("cluster.keep-founding", Text(options.KeepFounding)),
            ("cluster.discovery", Text(options.DiscoveryService)),
            ("cluster.nodes", List(nodes, node => $"id = {node.Id}, address = {Quote(node.Address)}")),
            ("node.id", options.NodeId is null ? null : $"{self}"),
            ("node.takes-replicas", Switch(options.TakesReplicas)),
            ("node.zone", Text(options.Zone)),
            ("node.independent", Switch(options.IsIndependent)),
            ("node.client-address", Text(options.ClientAddress)),
            ("node.direct-link", Switch(options.DirectLink)),
            ("node.stays-in-minority", Switch(options.StaysInMinority)),
            ("node.needs-remote-tls", Switch(options.NeedsRemoteTls)),
            ("node.loops", options.Loops?.ToString(System.Globalization.CultureInfo.InvariantCulture)),
            ("entities.handlers-on-nodes-only", Switch(options.HandlersOnNodesOnly)),
            ("entities.local-reads", Switch(options.LocalReads)),
            ("effects.drain-timeout", options.DrainSeconds is { } seconds ? $"{seconds} s" : null),
            ("http.address", Text(options.HttpAddress)),
            ("http.dashboard-token", Text(options.DashboardToken)),
            ("http.always-tls", options is { Tls: not null, HttpAddress: not null } ? "on" : null),
            ("transport.tls.enabled", options.Tls is null ? null : "on"),
            ("transport.tls.certificate", Text(options.Tls?.Certificate)),
            ("transport.tls.key", Text(options.Tls?.Key)),
            ("transport.tls.ca", Text(options.Tls?.Ca)),
            ("transport.tls.node-name-pattern", Text(options.Tls?.NodeNamePattern)),
            ("access.grants", List<string>([.. options.Tls?.Admins ?? []], client => $"client = {Quote(client)}, role = admin")),
            ("journal.connection-string", Text(options.ConnectionString)),
            ("journal.provider-name", Text(options.ProviderName)),
            ("persistence.journal", options.Journal is { } kind ? Quote(kind == PhysicsJournalKind.Wal ? Wal.WalSettings.Plugin : Persistence.PluginDatabase.Journal) : null),
            ("wal.dir", Text(options.WalDirectory)),
            ("config.group", hasGroups ? $"{ConfigGroup}" : null),
            ("config.auto-grow", Switch(options.AutoGrow)),
            ("config.auto-split", Switch(options.AutoSplit)),
            ("groups", List(groups, group => $"id = {group.Id}, name = {Quote(group.Name)}, machine = {Quote(group.Machine)}, members = [{members}]")),
            ("spaces", List(options.Spaces, space =>
                (options.CausalSpaces.Contains(space.Name) ? "mode = causal, " : "")
                + (space.Replicas is null && founders < DefaultVoters ? "grows = on, " : "")
                + $"name = {Quote(space.Name)}, machine = {Quote(space.Machine)}, shards = {space.Shards}, replicas = {space.Replicas ?? Math.Min(founders, DefaultVoters)}")),
        ];
        Config config = string.Concat(settings.Where(setting => setting.Value is not null).Select(setting => $"actorphysics.{setting.Key} = {setting.Value}\n")) + application;
        config = options.DataDirectory is { } folder ? DataDirectory.AddTo(config, folder) : config;
        config = Switch(options.Tls?.CoversRemoting) is { } ssl ? $"{Tcp}.enable-ssl = {ssl}" + config : config;
        config = options.LeaseGroup is { } leases ? WithLeases(config, leases) : config;

        // With Akka's default on Linux, a node that is started twice shares its port and fences the running one.
        // With passive connections, a restarted node may never hear a peer that dialled it at the same moment.
        return WithRemoting(config, self).WithFallback($"{Tcp} {{ maximum-frame-size = 4 MiB, tcp-reuse-addr = off }}\nakka.remote.use-passive-connections = off");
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
    public static Config WithLeases(Config config, string group) => string.Concat(
        ((string[])["akka.cluster.singleton.use-lease", "akka.cluster.sharding.use-lease"])
            .Where(key => string.IsNullOrEmpty(config.GetString(key)))
            .Select(key => $"{key} = {Quote(PhysicsLease.ConfigPath)}\n")
            .Append($"{PhysicsLease.ConfigPath}.group = {Quote(group)}")) + config;

    private static Config WithRemoting(Config config, long self)
    {
        Config? own = config.GetValue("actorphysics.cluster.nodes")?.GetArray().Select(node => node.ToConfig()).FirstOrDefault(node => node.GetString("id") == $"{self}");
        bool hasPublicHost = config.GetString($"{Tcp}.public-hostname") is { Length: > 0 };
        return HostPort.TryParse(own?.GetString("address") ?? "", out HostPort address)
            ? config.WithFallback($"akka.actor.provider = cluster\n{Tcp} {{ hostname = {Quote(hasPublicHost ? "0.0.0.0" : address.Host)}, port = {address.Port} }}")
            : config;
    }

    private static string RemotingAddress(Config config)
    {
        string Setting(string name) => new[] { $"public-{name}", name }.Select(key => config.GetString($"{Tcp}.{key}")).FirstOrDefault(value => value is not (null or "" or "0" or "0.0.0.0"))
            ?? throw new PhysicsConfigurationException($"{nameof(ActorPhysicsOptions)}: Address must be set, or the remoting's public {name} before WithActorPhysics");

        return $"{Setting("hostname")}:{Setting("port")}";
    }

    private static string? Switch(bool? value) => value is { } isOn ? isOn ? "on" : "off" : null;

    private static string? Text(string? value) => value is null ? null : Quote(value);

    private static string? List<T>(IReadOnlyCollection<T> items, Func<T, string> fields) =>
        items.Count == 0 ? null : $"[{string.Join(", ", items.Select(item => $"{{ {fields(item)} }}"))}]";
}
