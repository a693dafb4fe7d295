using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Configuration.Hocon;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Hosting.Tests.Configuration;

/// <summary>No setting is silently left out.</summary>
public sealed class LostSettingsTests
{
    [Theory]
    [InlineData("cluster { id = shop, colour = red }", "cluster.id")]
    [InlineData("actorphysics { cluster.id = shop }\nnode.data-dir = there", "node.data-dir")]
    [InlineData("actorphysics { cluster.id = shop }\ntransport.tls.enabled = true", "transport.tls.enabled")]
    [InlineData("app.actorphysics.node.id = 2", "app.actorphysics")]
    [InlineData("\"actorphysics.node.id\" = 2", "\"actorphysics.node.id\"")]
    [InlineData("physics { cluster.id = shop }", "physics")]
    public void A_setting_outside_the_section_is_refused(string text, string key) =>
        Assert.Equal(key, Assert.Single(Assert.Throws<ConfigurationException>(() => NodeOptions.FromText(text)).Errors).Key);

    [Theory]
    [InlineData("node.data-dir = there, actorphysics.node.data-dir = ${node.data-dir}/one", 0)]
    [InlineData("node.colour = red", 0)]
    [InlineData("metrics.enabled = false", 1)]
    [InlineData("cluster { id = shop, colour = red }, actorphysics.node.weight = 2", 1)]
    public void The_application_may_have_sections_of_its_own(string text, int warnings) => Assert.Equal(warnings, NodeOptions.FromText(text).Warnings.Length);

    [Fact]
    public void Strong_reads_on_leases_that_are_off_get_a_warning() => Assert.Equal(
        "actorphysics.protocol.lease.for-strong-reads", Assert.Single(NodeOptions.FromText("actorphysics.protocol.lease { enabled = false, for-strong-reads = true }").Warnings).Key);

    [Fact]
    public void The_section_in_place_of_the_root_is_refused()
    {
        IConfiguration root = new ConfigurationBuilder().AddInMemoryCollection([new("actorphysics:cluster:id", "shop")]).Build();

        Assert.Throws<ConfigurationException>(() => NodeOptions.FromConfiguration(root.GetSection("actorphysics")));
    }

    [Theory]
    [InlineData("actorphysic:cluster:id", "shop", true)]
    [InlineData("actorphysics_cluster:id", "shop", true)]
    [InlineData("Logging:actorphysics:cluster:id", "shop", true)]
    [InlineData("actorphysics:node:data-dir", "/data/${NODE}", true)]
    [InlineData("actorphysics:archive:address", "~/backups", true)]
    [InlineData("ACTORPHYSICS_NODES", "127.0.0.1:7101", false)]
    [InlineData("Logging:LogLevel:ActorPhysics", "Warning", false)]
    public void A_hosts_configuration_is_refused_if_a_setting_would_not_arrive(string key, string value, bool isRefused)
    {
        IConfiguration root = new ConfigurationBuilder().AddInMemoryCollection([new(key, value)]).Build();

        Assert.Equal(isRefused ? typeof(ConfigurationException) : null,
            Record.Exception(() => NodeOptions.FromConfiguration(root))?.GetType());
    }

    [Fact]
    public void By_default_a_group_is_founded_only_by_all_its_founders() =>
        Assert.True(NodeOptions.Default().Cluster.NeedsAllFounders);

    [Fact]
    public void Includes_are_found_as_specified_and_a_missing_one_gets_a_warning()
    {
        using var folder = new TemporaryFolder();
        folder.Write("site.eu.json", """{ "actorphysics": { "node": { "weight": 2, "zone": "json" } } }""");
        folder.Write("site.eu.conf", "# Old Mac line ends.\ractorphysics.node.zone = conf\r");
        string relative = HoconTree.Quote(Path.GetRelativePath(".", Rendered.Shipped("node.conf")));

        NodeOptions options = NodeOptions.Load(folder.Write("main.conf", $"include file({relative})\ninclude \"site.eu\"\ninclude \"gone.conf\""));

        Assert.Equal(("single", 2, "conf"), (options.Cluster.Id, options.Node.Weight, options.Node.Zone));
        Assert.Equal(3, Assert.Single(options.Warnings).Location.Line);
    }

    [Fact]
    public void A_space_is_not_created_with_a_misspelt_machine()
    {
        NodeOptions options = NodeOptions.FromText(
            "actorphysics { config.group = 1, groups = [ { id = 1, name = c, machine = config, members = [1] } ], spaces = [ { name = a, machine = vk } ] }");

        using var catalog = new MachineCatalog(options, StateMachineRegistry.WithBuiltIns(), defaultFolder: null, StorePorts.Local);

        var refusal = Assert.Throws<NodeStartException>(() => StartupChecks.Run(options, catalog, NullLogger.Instance));

        Assert.EndsWith("did you mean `kv`?", refusal.Message, StringComparison.Ordinal);
    }
}
