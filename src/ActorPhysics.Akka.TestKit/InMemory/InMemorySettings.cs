using ActorPhysics.Akka.Configuration;
using ActorPhysics.Entities.Server.Testing;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Hosting;
using static ActorPhysics.Nodes.Configuration.Hocon.HoconTree;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>Overrides whatever an application says about nodes, files and ports. Its machines, limits and policies stay.</summary>
internal static class InMemorySettings
{
    private const string Journal = "akka.persistence.journal.actorphysics-memory";
    private const string Snapshots = "akka.persistence.snapshot-store.actorphysics-memory";

    private static readonly Config SingleNode = $$"""
        actorphysics {
          cluster {
            nodes = [ { id = 1, name = node-1, address = "127.0.0.1:4053" } ]
            discovery = null
            restore-from = null
            restore-to = null
            restore-held = off
            keep-founding = null
            needs-all-founders = off
          }
          node { id = 1, takes-replicas = on, client-address = null, direct-link = off, loops = 1 }
          http { address = null, always-tls = off }
          transport.tls { enabled = off, certificate = null, key = null, password = null, ca = null }
          access.grants = []
          archive.address = null
          store.dir = null
          persistence { journal = "{{Journal}}", snapshots = "{{Snapshots}}" }
          snapshots.stop-timeout = 0 s
          effects.drain-timeout = 0 s

          # These shorten the first election of each group. A sole voter cannot lose its office, however busy the machine is.
          protocol { heartbeat-interval = 10 ms, election-timeout.min = 30 ms, election-timeout.max = 40 ms, lease.duration = 20 ms }

          # A session ends by the time of day, which a test skips.
          protocol.session.timeout = 365 d

          group-defaults { storage = memory, failure-model = crash-recovery, authority = elected, min-in-sync = 1, members = [] }
          space-defaults { storage = memory, failure-model = crash-recovery, authority = elected, min-in-sync = 1, replicas = 1, witnesses = 0 }
          group-defaults.quorum { kind = majority, election = null, commit = null }
          space-defaults.quorum { kind = majority, election = null, commit = null }
        }

        {{Journal}} {
          class = "{{typeof(MemoryJournalPlugin).AssemblyQualifiedName}}"
          plugin-dispatcher = "actorphysics.dispatcher"
        }
        {{Snapshots}} {
          class = "{{typeof(MemorySnapshotPlugin).AssemblyQualifiedName}}"
          plugin-dispatcher = "akka.actor.default-dispatcher"
        }
        akka.remote.dot-netty.tcp.enable-ssl = off
        akka.coordinated-shutdown.exit-clr = off
        """;

    /// <summary>Call it before <c>WithActorPhysics</c> reads the options.</summary>
    public static void OverrideOptions(AkkaConfigurationBuilder builder, ActorPhysicsOptions options)
    {
        options.Nodes = [];
        options.NodeId = 1;
        options.Founders = 1;
        options.DiscoveryService = null;
        options.Address = null;
        options.RestoreFrom = "";
        options.RestoreTo = "";
        options.RestoreHeld = false;
        options.DrainSeconds = 0;
        options.Archive = null;
        options.Tls = null;
        options.NeedsRemoteTls = false;
        options.DashboardToken = null;
        options.DataDirectory = null;
        if (builder.Configuration is { HasValue: true, Value: { IsEmpty: false } application } && application.HasPath("actorphysics.cluster.nodes"))
        {
            // A listed node would get remoting.
            builder.AddHocon("actorphysics.cluster.nodes = []", HoconAddMode.Prepend);
        }

        builder.AddHocon("akka.remote.dot-netty.tcp.enable-ssl = off", HoconAddMode.Prepend);
    }

    /// <summary>Call it when the application has configured everything.</summary>
    /// <param name="hasEntities">Their space is then declared, since a node warns of entities that lie in memory without being told to.</param>
    public static void OverrideHocon(AkkaConfigurationBuilder builder, bool hasEntities)
    {
        Config application = builder.Configuration.Value;
        string[] groups = [.. ItemsOf(application, "groups").Select(group => $"{{ {Keep(group, "id", "name", "machine")}, members = [1] }}")];
        Config[] declared = ItemsOf(application, "spaces");
        List<string> spaces = [.. declared.Select(space => $"{{ {Keep(space, "name", "mode", "machine", "sharding", "shards", "split-keys")} }}")];
        if (hasEntities && !Array.Exists(declared, space => space.GetString("name") == TestShards.Space))
        {
            spaces.Add($"{{ name = {TestShards.Space}, mode = line, machine = {TestShards.Space}, sharding = hash, shards = 4 }}");
        }

        builder.AddHocon(SingleNode, HoconAddMode.Prepend);
        builder.AddHocon($"actorphysics.spaces = [{string.Join(", ", spaces)}]", HoconAddMode.Prepend);
        if (groups.Length > 0)
        {
            builder.AddHocon($"actorphysics.groups = [{string.Join(", ", groups)}]", HoconAddMode.Prepend);
        }
    }

    /// <summary>Call it before <see cref="OverrideHocon"/>.</summary>
    public static string[] MachinesOnDisk(Config application)
    {
        return [.. Of("groups", "group-defaults").Union(Of("spaces", "space-defaults"), StringComparer.Ordinal)];

        IEnumerable<string> Of(string list, string defaults) => ItemsOf(application, list)
            .Select(item => item.WithFallback(application.GetConfig($"{PhysicsSettings.SectionName}.{defaults}") ?? Config.Empty))
            .Where(item => item.GetString("storage") == "disk" && item.GetString("mode") != "causal")
            .Select(item => item.GetString("machine", "kv"))
            .Where(machine => machine != Hosting.Configuration.ConfigSettings.MachineName);
    }

    private static Config[] ItemsOf(Config config, string list) =>
        [.. config.GetValue($"{PhysicsSettings.SectionName}.{list}")?.GetArray().Select(item => item.ToConfig()) ?? []];

    private static string Keep(Config item, params string[] keys) =>
        string.Join(", ", keys.Where(item.HasPath).Select(key => $"{key} = {TextOf(item.GetValue(key))}"));

    private static string TextOf(HoconValue value) =>
        value.IsString() ? Quote(value.GetString()) : $"[{string.Join(", ", value.GetArray().Select(TextOf))}]";
}
