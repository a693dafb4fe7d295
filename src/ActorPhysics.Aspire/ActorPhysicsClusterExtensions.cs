using System.Globalization;
using System.Net;
using ActorPhysics.Aspire;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Aspire.Hosting;

/// <summary>Runs a service as a local cluster. See docs/hosts/aspire.md.</summary>
public static class ActorPhysicsClusterExtensions
{
    private const int DefaultFirstPort = 7301;
    private const string DefaultFolder = ".actorphysics";
    private const string Dashboard = "dashboard";
    private const string DashboardTitle = "ActorPhysics dashboard";

    /// <summary>Adds the project once for each node, as <c>NAME-1</c> and so on, each with its id, ports and folder.</summary>
    /// <typeparam name="TProject">A service that reads the configuration's section <c>Physics</c>, as those of the template do.</typeparam>
    /// <param name="name">Of the resource and its connection string. It is part of the cluster's id.</param>
    /// <param name="nodes">From 1 to 9.</param>
    /// <param name="dataDirectory">Holds a folder for each node. It is relative to the app host, and <c>.actorphysics/NAME</c> by default.</param>
    /// <param name="firstPort">The first of 30 ports on loopback. By default 7301, and 100 more for each further cluster.</param>
    /// <exception cref="ArgumentException">A number is out of range, or another cluster has the ports or the folder.</exception>
    /// <exception cref="NotSupportedException">The app host is publishing.</exception>
    public static IResourceBuilder<ActorPhysicsClusterResource> AddActorPhysicsCluster<TProject>(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 3, string? dataDirectory = null, int? firstPort = null)
        where TProject : IProjectMetadata, new()
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (builder.ExecutionContext.IsPublishMode)
        {
            throw new NotSupportedException(
                $"Aspire cannot publish the cluster '{name}', whose nodes need lasting disks, stable addresses and certificates. "
                + $"Deploy it with its own manifests, and call AddConnectionString(\"{name}\") instead when ExecutionContext.IsPublishMode is set.");
        }

        ClusterLayout layout = LayoutOf(builder, nodes, dataDirectory ?? Path.Combine(DefaultFolder, name), firstPort);
        builder.Eventing.Subscribe<BeforeStartEvent>((_, cancellation) => CreateFolderAsync(layout.Folder, dataDirectory is null, cancellation));
        ProjectResource[] projects = [.. layout.NodeIds.Select(id => AddNode<TProject>(builder, name, layout, id))];
        var cluster = new ActorPhysicsClusterResource(name, layout, projects);

        string check = $"{name}_majority";
        builder.Services.AddHealthChecks().Add(new HealthCheckRegistration(
            check, services => new MajorityHealthCheck(projects, services.GetRequiredService<ResourceNotificationService>()), null, null));
        return builder.AddResource(cluster)
            .WithInitialState(new() { ResourceType = "ActorPhysics", State = KnownResourceStates.Starting, Properties = [] })
            .WithUrl(
                $"http://{ClusterLayout.AddressOf(layout.DashboardPortOf(1))}/?token={layout.DashboardToken}",
                DashboardTitle)
            .WithHealthCheck(check)
            .OnInitializeResource(StartAsync)
            .WithNodes(node => node.WithParentRelationship(cluster));
    }

    /// <summary>Configures each node's project, as with <c>WithReference</c>, <c>WaitFor</c> or <c>WithEnvironment</c>.</summary>
    public static IResourceBuilder<ActorPhysicsClusterResource> WithNodes(
        this IResourceBuilder<ActorPhysicsClusterResource> cluster, Action<IResourceBuilder<ProjectResource>> configure)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(configure);
        foreach (ProjectResource node in cluster.Resource.Nodes)
        {
            configure(cluster.ApplicationBuilder.CreateResourceBuilder(node));
        }

        return cluster;
    }

    private static ClusterLayout LayoutOf(IDistributedApplicationBuilder builder, int nodes, string dataDirectory, int? firstPort)
    {
        ActorPhysicsClusterResource[] others = [.. builder.Resources.OfType<ActorPhysicsClusterResource>()];
        int port = firstPort ?? DefaultFirstPort + (100 * others.Length);
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, ClusterLayout.MaxNodes);
        ArgumentOutOfRangeException.ThrowIfLessThan(port, 1, nameof(firstPort));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, IPEndPoint.MaxPort - ClusterLayout.PortCount, nameof(firstPort));
        ArgumentException.ThrowIfNullOrWhiteSpace(dataDirectory);

        var layout = new ClusterLayout(nodes, port, Path.TrimEndingDirectorySeparator(Path.GetFullPath(dataDirectory, builder.AppHostDirectory)));
        if (Array.Find(others, other => other.Layout.Overlaps(layout)) is { } taken)
        {
            throw new ArgumentException(
                $"The cluster '{taken.Name}' has {ClusterLayout.PortCount} ports from {taken.Layout.FirstPort}, and the folder "
                + $"{taken.Layout.Folder}. Give each cluster a name, a firstPort and a dataDirectory of its own.");
        }

        return layout;
    }

    private static ProjectResource AddNode<TProject>(IDistributedApplicationBuilder builder, string cluster, ClusterLayout layout, int id)
        where TProject : IProjectMetadata, new()
    {
        // A launch profile would give every node the same ports.
        IResourceBuilder<ProjectResource> node = builder.AddProject<TProject>($"{cluster}-{id}", launchProfileName: null)
            .WithHttpEndpoint()
            .WithEnvironment("ASPNETCORE_ENVIRONMENT", builder.Environment.EnvironmentName)
            .WithEnvironment("ACTORPHYSICS_TELEMETRY", "true")
            .WithEnvironment("OTEL_SEMCONV_STABILITY_OPT_IN", builder.Configuration["OTEL_SEMCONV_STABILITY_OPT_IN"] ?? "rpc")
            .WithEnvironment("Physics__ClusterId", $"aspire-{cluster.ToLowerInvariant()}")
            .WithEnvironment("Physics__NodeId", id.ToString(CultureInfo.InvariantCulture))
            .WithEnvironment("Physics__DataDirectory", layout.FolderOf(id))
            .WithEnvironment("Physics__ClientAddress", ClusterLayout.AddressOf(layout.ClientPortOf(id)))
            .WithEnvironment("Physics__DashboardToken", layout.DashboardToken)
            .WithEnvironment("Physics__HttpAddress", ClusterLayout.AddressOf(layout.DashboardPortOf(id)));
        foreach (int peer in layout.NodeIds)
        {
            node.WithEnvironment($"Physics__Nodes__{peer - 1}", ClusterLayout.AddressOf(layout.RemotePortOf(peer)));
        }

        AddPort(node, "client", "tcp", layout.ClientPortOf(id));
        AddPort(node, "remote", "tcp", layout.RemotePortOf(id));
        AddPort(node, Dashboard, "http", layout.DashboardPortOf(id));

        // The dashboard has a web server of its own, so its port must stay out of ASPNETCORE_URLS.
        return node.WithEndpointsInEnvironment(endpoint => endpoint.Name != Dashboard)
            .WithUrlForEndpoint(Dashboard, url =>
            {
                url.DisplayText = DashboardTitle;
                url.Url = $"{url.Url.TrimEnd('/')}/?token={layout.DashboardToken}";
            })
            .WithUrlForEndpoint("client", url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
            .WithUrlForEndpoint("remote", url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
            .WithHttpHealthCheck("/readyz", endpointName: Dashboard)
            .Resource;
    }

    /// <summary>A node tells others the address at which it listens, so no proxy may stand in front of it.</summary>
    private static void AddPort(IResourceBuilder<ProjectResource> node, string name, string scheme, int port) => node.WithEndpoint(name, endpoint =>
    {
        endpoint.UriScheme = scheme;
        endpoint.TargetHost = ClusterLayout.Host;
        endpoint.Port = port;
        endpoint.IsProxied = false;
        endpoint.ExcludeReferenceEndpoint = true;
    });

    private static Task CreateFolderAsync(string folder, bool hidesFromGit, CancellationToken cancellation)
    {
        Directory.CreateDirectory(folder);
        return hidesFromGit ? File.WriteAllTextAsync(Path.Combine(folder, ".gitignore"), "*\n", cancellation) : Task.CompletedTask;
    }

    /// <summary>The orchestrator starts only the nodes. Aspire checks the health of the cluster once it counts as running.</summary>
    private static async Task StartAsync(ActorPhysicsClusterResource cluster, InitializeResourceEvent start, CancellationToken cancellation)
    {
        await start.Eventing.PublishAsync(new ResourceEndpointsAllocatedEvent(cluster, start.Services), cancellation).ConfigureAwait(false);
        await start.Eventing.PublishAsync(new ConnectionStringAvailableEvent(cluster, start.Services), cancellation).ConfigureAwait(false);
        await start.Eventing.PublishAsync(new BeforeResourceStartedEvent(cluster, start.Services), cancellation).ConfigureAwait(false);
        await start.Notifications.PublishUpdateAsync(cluster, state => state with { State = KnownResourceStates.Running }).ConfigureAwait(false);
    }
}
