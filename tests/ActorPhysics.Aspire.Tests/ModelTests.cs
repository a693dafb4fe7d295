using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace ActorPhysics.Aspire.Tests;

/// <summary>The application model, without the orchestrator. ActorPhysics.AspireCheck runs it.</summary>
public sealed class ModelTests
{
    private readonly IDistributedApplicationBuilder _builder = DistributedApplication.CreateBuilder([]);

    [Fact]
    public async Task Each_node_has_its_id_ports_and_folder()
    {
        var bank = _builder.AddActorPhysicsCluster<Service>("bank").WithNodes(node => node.WithEnvironment("Physics__ClusterId", "mine"));
        Dictionary<string, object> second = await EnvironmentOfAsync(bank.Resource.Nodes[1]);

        Assert.Equal(["bank-1", "bank-2", "bank-3"], bank.Resource.Nodes.Select(node => node.Name));
        Assert.Equal("2", second["Physics__NodeId"]);
        Assert.Equal("mine", second["Physics__ClusterId"]);
        Assert.Equal("127.0.0.1:7302", second["Physics__ClientAddress"]);
        Assert.Equal("127.0.0.1:7312", second["Physics__HttpAddress"]);
        Assert.Equal("127.0.0.1:7323", second["Physics__Nodes__2"]);
        Assert.Equal(Path.Combine(_builder.AppHostDirectory, ".actorphysics", "bank", "node2"), second["Physics__DataDirectory"]);
    }

    [Fact]
    public async Task A_front_end_gets_the_client_addresses_of_each_cluster()
    {
        var web = _builder.AddProject<Service>("web", launchProfileName: null)
            .WithReference(_builder.AddActorPhysicsCluster<Service>("bank"))
            .WithReference(_builder.AddActorPhysicsCluster<Service>("shop", nodes: 1));
        Dictionary<string, object> variables = await EnvironmentOfAsync(web.Resource);

        Assert.Equal("127.0.0.1:7301,127.0.0.1:7302,127.0.0.1:7303", await ((IValueProvider)variables["ConnectionStrings__bank"]).GetValueAsync());
        Assert.Equal("127.0.0.1:7401", await ((IValueProvider)variables["ConnectionStrings__shop"]).GetValueAsync());
    }

    [Theory]
    [InlineData(0, null, null, "nodes")]
    [InlineData(10, null, null, "nodes")]
    [InlineData(3, " ", null, "dataDirectory")]
    [InlineData(3, null, 0, "firstPort")]
    [InlineData(3, null, 65530, "firstPort")]
    [InlineData(3, null, 7320, "The cluster 'bank' has")]
    [InlineData(3, ".actorphysics/bank/", null, "The cluster 'bank' has")]
    public void A_wrong_argument_is_named(int nodes, string? folder, int? port, string reason)
    {
        _builder.AddActorPhysicsCluster<Service>("bank");
        var mistake = Assert.ThrowsAny<ArgumentException>(() => _builder.AddActorPhysicsCluster<Service>("shop", nodes, folder, port));
        Assert.Contains(reason, mistake.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_on_loopback_is_not_published() => Assert.Throws<NotSupportedException>(() =>
        DistributedApplication.CreateBuilder(["--operation", "publish"]).AddActorPhysicsCluster<Service>("bank"));

    private async Task<Dictionary<string, object>> EnvironmentOfAsync(IResource resource)
    {
        await using DistributedApplication app = _builder.Build();
        var context = new EnvironmentCallbackContext(_builder.ExecutionContext, resource);
        foreach (EnvironmentCallbackAnnotation annotation in resource.Annotations.OfType<EnvironmentCallbackAnnotation>())
        {
            await annotation.Callback(context);
        }

        return context.EnvironmentVariables;
    }

    private sealed class Service : IProjectMetadata
    {
        public string ProjectPath => Path.Combine(AppContext.BaseDirectory, "Service.csproj");
    }
}
