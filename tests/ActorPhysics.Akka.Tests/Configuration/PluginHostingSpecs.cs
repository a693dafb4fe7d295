using ActorPhysics.Akka.Plugins;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Configuration;

public sealed class PluginHostingSpecs
{
    [Fact]
    public async Task The_health_of_the_plugins_follows_a_remote_cluster_and_fails_no_probe()
    {
        await using var nodes = new HostedNodes();
        IHost application = await nodes.StartAsync(akka => akka.WithActorPhysicsPersistence(plugins => plugins.ContactPoints = [nodes.Addresses[0]]).WithActorPhysicsPersistence());
        Assert.Equal(HealthStatus.Degraded, (await ReportAsync(application)).Status);
        Assert.Empty((await ReportAsync(application, "ready")).Entries);

        ActorPhysicsOptions options = new ActorPhysicsOptions { ClientAddress = nodes.Addresses[0] }.AddGroup("main");
        IHost cluster = await nodes.StartAsync(options);
        await UntilAsync(async () => (await ReportAsync(application)).Status == HealthStatus.Healthy);

        await cluster.StopAsync();
        await nodes.StartAsync(options, "actorphysics.quota.min-free-disk-bytes = 1000000 GiB");
        await UntilAsync(async () => (await ReportAsync(application)).Entries[ConnectionHealthCheck.Name] is { Status: HealthStatus.Degraded, Description: { } text }
            && text.Contains("refuses writes", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_health_check_leaves_an_unused_journal_and_the_applications_own_check_alone()
    {
        await using var nodes = new HostedNodes();
        IHost application = await nodes.StartAsync(akka => akka
            .WithHealthCheck("actorphysics.persistence", (_, _, _) => Task.FromResult(HealthCheckResult.Healthy("own")))
            .WithActorPhysicsPersistence(plugins => (plugins.ContactPoints, plugins.IsDefaultPlugin) = ([nodes.Addresses[0]], false)));

        HealthReport report = await ReportAsync(application);
        Assert.Equal((HealthStatus.Healthy, "own"), (report.Status, report.Entries["actorphysics.persistence"].Description));
    }

    [Fact]
    public async Task A_check_that_the_application_asks_for_fails_its_readiness_and_keeps_its_HOCON()
    {
        await using var nodes = new HostedNodes();
        IHost application = await nodes.StartAsync(
            akka => akka.WithActorPhysicsPersistence(plugins =>
            {
                plugins.ContactPoints = [nodes.Addresses[0]];
                plugins.JournalBuilder = journal => journal.WithHealthCheck(HealthStatus.Unhealthy, tags: ["ready"]);
            }).AddHocon($"{ActorPhysicsPersistence.JournalId}.space = appended", HoconAddMode.Append),
            $"{ActorPhysicsPersistence.JournalId}.serializer = json");

        HealthReportEntry check = Assert.Single((await ReportAsync(application, "ready")).Entries).Value;
        Assert.Equal((HealthStatus.Unhealthy, "No quorum of the space 'appended' answers."), (check.Status, check.Description));
        Assert.Equal("json", SystemOf(application).Settings.Config.GetString($"{ActorPhysicsPersistence.JournalId}.serializer"));
    }

    private static Task<HealthReport> ReportAsync(IHost host, string? tag = null) =>
        host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => tag is null || check.Tags.Contains(tag));
}
