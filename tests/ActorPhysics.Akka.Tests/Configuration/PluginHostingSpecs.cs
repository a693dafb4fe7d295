using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Leases;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Configuration;

public sealed class PluginHostingSpecs
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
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
        Assert.Equal(HealthStatus.Unhealthy, check.Status);
        Assert.StartsWith("No quorum of the space 'appended' answers.", check.Description, StringComparison.Ordinal);
        Assert.Equal("json", SystemOf(application).Settings.Config.GetString($"{ActorPhysicsPersistence.JournalId}.serializer"));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Typed_journals_and_leases_are_checked_too_and_the_check_says_that_the_cluster_is_another()
    {
        await using var nodes = new HostedNodes();
        string[] contact = [nodes.Addresses[0]];
        IHost[] pods =
        [
            await nodes.StartAsync(akka => akka.WithActorPhysicsLeases(new() { ContactPoints = contact })),
            await nodes.StartAsync(akka => akka.WithJournalAndSnapshot(
                new ActorPhysicsJournalOptions(identifier: "mine") { ContactPoints = contact }, new ActorPhysicsSnapshotOptions(identifier: "mine"))),
        ];
        Assert.All(await Task.WhenAll(pods.Select(pod => ReportAsync(pod))), report => Assert.Equal(HealthStatus.Degraded, report.Status));

        IHost cluster = await nodes.StartAsync(new ActorPhysicsOptions { ClientAddress = contact[0] }.AddLeases());
        await UntilAllAsync(check => check.Status == HealthStatus.Healthy);

        await cluster.StopAsync();
        await nodes.StartAsync(akka => akka.WithActorPhysics(new ActorPhysicsOptions { ClientAddress = contact[0], ClusterId = "new", ConnectionString = nodes.DatabaseOf(2) }.AddLeases()));
        await UntilAllAsync(check => check is { Status: HealthStatus.Degraded, Description: { } text } && text.Contains("restored from a backup", StringComparison.Ordinal));

        Task UntilAllAsync(Func<HealthReportEntry, bool> holds) =>
            Task.WhenAll(pods.Select(pod => UntilAsync(async () => holds((await ReportAsync(pod)).Entries[ConnectionHealthCheck.Name]))));
    }

    [Fact]
    public async Task Typed_journal_options_use_the_applications_node_and_start_none()
    {
        await using var nodes = new HostedNodes();
        string database = $"actorphysics.journal.connection-string = {Quoted.Hocon(nodes.DatabaseOf(1))}";

        // Cluster Sharding's options pass a journal on as its base type.
        ActorSystem alone = SystemOf(await nodes.StartAsync(akka => akka.WithJournal((JournalOptions)new ActorPhysicsJournalOptions()), database));
        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => ActorPhysicsPersistence.Get(alone).ReadyAsync());
        Assert.Contains("needs contact-points", refusal.Message, StringComparison.Ordinal);
        Assert.False(alone.HasExtension<PhysicsNode>());
        await Assert.ThrowsAsync<PhysicsConfigurationException>(() => nodes.StartAsync(akka => akka.WithJournal(new ActorPhysicsJournalOptions()), database));

        var journal = new ActorPhysicsJournalOptions(identifier: "mine");
        IHost member = await nodes.StartAsync(akka => akka.WithJournal(journal).WithActorPhysics(), database);
        await UntilAsync(async () => (await ReportAsync(member, "persistence")).Entries[ConnectionHealthCheck.Name].Status == HealthStatus.Healthy);
    }

    [Fact]
    public void Lease_options_are_a_lease_implementation_only_once_they_are_applied()
    {
        var options = new ConfigurationBuilder().AddInMemoryCollection([new("Group", "locks")]).Build().Get<ActorPhysicsLeaseOptions>()!;
        Assert.Contains("WithActorPhysicsLeases", Assert.Throws<PhysicsConfigurationException>(() => options.ConfigPath).Message, StringComparison.Ordinal);

        AkkaConfigurationBuilder builder = new AkkaConfigurationBuilder(new ServiceCollection(), "unused").WithActorPhysicsLeases(options);
        Assert.Equal("locks", builder.Configuration.Value.GetString($"{options.ConfigPath}.group"));
    }

    [Theory]
    [InlineData("needs ContactPoints")]
    [InlineData("is not host:port", "127.0.0.1")]
    public async Task Lease_options_that_name_no_cluster_fail_the_start(string reason, params string[] contactPoints)
    {
        await using var nodes = new HostedNodes();
        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => nodes.StartAsync(akka => akka.WithActorPhysicsLeases(new() { ContactPoints = contactPoints })));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_lease_names_a_wrong_contact_point_in_its_HOCON()
    {
        using var system = ActorSystem.Create("pod", $$"""wrong { lease-class = "{{typeof(PhysicsLease).AssemblyQualifiedName}}", contact-points = ["127.0.0.1"] }""");
        LeaseException refusal = await Assert.ThrowsAsync<LeaseException>(LeaseProvider.Get(system).GetLease("job", "wrong", "pod").Acquire);
        Assert.Contains("`127.0.0.1` is not host:port", refusal.Message, StringComparison.Ordinal);
    }

    private static Task<HealthReport> ReportAsync(IHost host, string? tag = null) =>
        host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => tag is null || check.Tags.Contains(tag));
}
