using ActorPhysics.Akka.Configuration;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.Sessions;
using Akka.Configuration;

namespace ActorPhysics.Akka.Tests.Configuration;

public sealed class PhysicsSettingsTests
{
    private const string WithConfigGroup = "config.group = 1, groups = [ { id = 1, machine = config, members = [1] } ], ";

    [Theory]
    [Trait("Seed", "5.2")]
    [InlineData("groups = [ { id = 1, name = bank } ]", "'bank' must name its founding members")]
    [InlineData("jurnal.connection-string = x", "actorphysics.jurnal: unknown key; did you mean `journal`?")]
    [InlineData("journal.conection-string = x", "did you mean `connection-string`?")]
    [InlineData("snapshot-stor.connection-string = x", "did you mean `snapshot-store`?")]
    [InlineData("connection-string = x", "did you mean `actorphysics.journal.connection-string`?")]
    [InlineData("persistence.delete-trimed = off", "did you mean `delete-trimmed`?")]
    [InlineData("persistence.delete-trimmed = maybe", "actorphysics.persistence.delete-trimmed: ")]
    [InlineData("node.restart-pauze = 1 s", "did you mean `restart-pause`?")]
    [InlineData("protocol.heartbeat = 20 ms", "did you mean `heartbeat-interval`?")]
    [InlineData("protocol.heartbeat-interval = fast", "is not a duration")]
    [InlineData("protocol.heartbeat-interval = 400 ms", "at most half the minimum election timeout")]
    [InlineData("journal.parallelism = many", "must be a number")]
    [InlineData("node.loops = 257", "node.loops")]
    [InlineData("node.weight = 0", "out of range")]
    [InlineData("effects.max-attempts = 0", "out of range")]
    [InlineData("effects.min-backoff = 0 s", "out of range")]
    [InlineData("journal = sqlite", "actorphysics.journal: must be an object")]
    [InlineData(WithConfigGroup + "spaces = [ { name = a, sharding = odered } ]", "did you mean `ordered`?")]
    [InlineData(WithConfigGroup + "spaces = [ { name = a, shard = 4 } ]", "did you mean `shards`?")]
    [InlineData("spaces = [ { name = a } ]", "created by the config group, and the cluster has none")]
    [InlineData("groups = [ { id = 1, members = [1, 5] } ]", "node 5 is not in actorphysics.cluster.nodes")]
    [InlineData("groups = [ { id = 1, members = [-1] } ]", "is not the id of a node")]
    [InlineData("groups = [ { id = 1, members = [1] }, { id = 1, name = b, members = [1] } ]", "is taken by actorphysics.groups[0]")]
    [InlineData("config.group = 4", "group 4 is not in actorphysics.groups")]
    [InlineData("node.client-address = \"192.0.2.1:7400\"", "need transport.tls.enabled")]
    public void A_mistake_is_refused_with_its_cause(string settings, string cause) =>
        Assert.Contains(cause, Assert.Throws<PhysicsConfigurationException>(() => Read(settings)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("journal.connection-string = x", "did you mean `actorphysics.journal.connection-string`?")]
    [InlineData("groups = [ { id = 1, members = [1] } ]", "did you mean `actorphysics.groups`?")]
    [InlineData("akka.actorphysics.node.id = 2", "belongs at the top level")]
    [InlineData("ActorPhysics.node.id = 2", "did you mean `actorphysics`?")]
    public void Settings_outside_the_section_are_refused(string outside, string cause) =>
        Assert.Contains(cause, Assert.Throws<PhysicsConfigurationException>(() => Read("cluster.id = shop", outside)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("team = payments", "actorphysics.team")]
    [InlineData("cluster.id = \"my shop\"", "actorphysics.cluster.id")]
    [InlineData("effects.max-attempts = 2147483647", "actorphysics.effects.max-attempts")]
    [InlineData("effects.timeout = infinite", "actorphysics.effects.timeout")]
    [InlineData("snapshots.chunk-bytes = 100", "actorphysics.snapshots.chunk-bytes")]
    [InlineData("protocol.lease.duration = 600 ms", "actorphysics.protocol.lease.duration")]
    [InlineData("node.data-dir = here", "actorphysics.node.data-dir")]
    public void Doubtful_settings_that_the_first_release_ran_with_get_a_warning(string settings, string key) =>
        Assert.Equal(key, Assert.Single(Read(settings).Options.Warnings).Key);

    [Theory]
    [InlineData("")]
    [InlineData("journal2 { class = Mine, url = x }")]
    [InlineData("journal { auto-initialize = off, table-mapping = mine, mine.schema-name = x }")]
    [InlineData("connection-string = x, journal.connection-string = ${actorphysics.connection-string}")]
    [InlineData("effects { destinations = [ { name = mail, actor = /user/mail } ] }")]
    [InlineData("cluster.nodes = [ { id = 1, address = \"192.0.2.1:4053\" } ], protocol.election-timeout.max = 1 m")]
    public void Sound_settings_get_no_warning(string settings) =>
        Assert.Empty(Read(settings, "cluster.colour = red, groups = [admins], actorphysics-db = x").Options.Warnings);

    [Fact]
    public void The_defaults_are_those_of_the_first_release_and_fit_the_frame()
    {
        PhysicsSettings settings = Read("groups = [ { id = 7, members = [1] } ]", "akka.remote.dot-netty.tcp.maximum-frame-size = 100000b");

        Assert.Equal(SessionLimits.Default, settings.Sessions);
        Assert.Equal(("g7", "kv"), (settings.Groups[0].Name, settings.Groups[0].Machine));
        Assert.Equal((TimeSpan.FromMilliseconds(600), long.MaxValue), (settings.Line.ElectionTimeoutMinimum, settings.Line.SnapshotEveryEntries));
        Assert.Equal((50_000, 50_000, 50_000), (settings.MaxCommandBytes, settings.Line.MaximumBatchBytes, settings.Line.SnapshotChunkBytes));
        Assert.Equal((50_000, 25_000), (settings.Options.Protocol.MaxBatchBytes, settings.Options.Handoffs.PieceBytes));
    }

    [Theory]
    [InlineData("protocol.max-command-bytes = 900", "limits.max-command-bytes = 900")]
    [InlineData("protocol.max-waiting-requests = 7", "limits.max-waiting-requests = 7")]
    [InlineData("protocol.lease.max-clock-drift-ppm = 50", "protocol.lease.max-clock-drift = 50 ppm")]
    [InlineData("snapshots.part-bytes = 8 KiB", "snapshots.chunk-bytes = 8 KiB")]
    public void Both_hosts_refuse_a_former_name_with_the_line_to_write(string former, string line)
    {
        Exception[] refusals =
        [
            Assert.Throws<PhysicsConfigurationException>(() => Read(former)),
            Assert.Throws<Hosting.Configuration.ConfigurationException>(
                () => NodeOptions.FromText($"actorphysics.{former}")),
        ];

        string advice = $"write `actorphysics.{line}`";
        Assert.All(refusals, refusal => Assert.Contains(advice, refusal.Message, StringComparison.Ordinal));
        Assert.Empty(Read(line).Options.Warnings);
    }

    [Theory]
    [InlineData("protocol.session-timeout = 2 m")]
    [InlineData("protocol.session.timeout = 2 m")]
    public void Both_hosts_read_both_names_of_the_session_timeout(string setting) => Assert.All(
        [Read(setting).Options, NodeOptions.FromText($"actorphysics.{setting}")],
        options => Assert.Equal(TimeSpan.FromMinutes(2), options.Protocol.Session.Timeout));

    [Fact]
    public void The_quorum_of_a_group_is_read()
    {
        NodeOptions options = Read("groups = [ { id = 1, members = [1], quorum { kind = flexible, election = 1, commit = 1 } } ]").Options;

        Assert.Equal(QuorumKind.Flexible, options.Groups[0].Quorum.Kind);
        Assert.Empty(options.Warnings);
    }

    [Fact]
    public void Session_limits_that_the_first_release_ignored_do_not_apply_to_its_logs()
    {
        PhysicsSettings settings = Read("protocol { session-timeout = 5 s, session.max-sessions = 1 }");

        Assert.Equal(1, settings.Sessions.MaxSessions);
        Assert.Equal(SessionLimits.Default with { IdleTimeoutMs = 5000 }, settings.Options.UnrecordedSessions);
    }

    [Fact]
    public void A_file_is_loaded_with_its_includes()
    {
        string folder = Directory.CreateTempSubdirectory("actorphysics-includes-").FullName;
        File.WriteAllText($"{folder}/common.conf", "actorphysics { groups = [ { id = 3, members = [1] } ], spaces = [], node.zone = null }");
        File.WriteAllText($"{folder}/node.conf", "include \"common\"\ninclude \"gone\"\nbindings { \"A.B+C, D\" = \"ü\\\\x\" }");
        List<string> warnings = [];

        Config config = PhysicsSettings.LoadFile($"{folder}/node.conf", warnings.Add);

        Directory.Delete(folder, recursive: true);
        Assert.Equal("g3", Assert.Single(PhysicsSettings.Read(config).Groups).Name);
        Assert.Equal("ü\\x", config.GetString("bindings.\"A.B+C, D\""));
        Assert.Contains("`gone` does not exist", Assert.Single(warnings), StringComparison.Ordinal);
    }

    private static PhysicsSettings Read(string settings, string outside = "") =>
        PhysicsSettings.Read(ConfigurationFactory.ParseString($"actorphysics {{ {settings} }}\n{outside}").WithFallback(PhysicsSettings.Reference));
}
