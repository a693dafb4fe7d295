using ActorPhysics.Compatibility.Tests.Packages;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Our packages must leave an application with the dependencies that it would have without them.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class PackageTests(PackedFeed feed) : IClassFixture<PackedFeed>
{
    // ActorPhysics.Receivers brings Npgsql and ActorPhysics.Http a Prometheus exporter. Both need newer libraries than Akka.Hosting does.
    private static readonly string[] Ours = ["ActorPhysics.Akka", "ActorPhysics.Akka.TestKit", "ActorPhysics.RocksDb", "ActorPhysics.Simulation"];

    private static readonly string[] Theirs =
        ["Akka.Cluster.Sharding", "Akka.Discovery", "Akka.Hosting", "Akka.Persistence.Hosting", "Akka.Persistence.Sql", "Akka.Serialization.Hyperion", "Microsoft.Data.Sqlite"];

    // We use their latest releases, and Akka.NET asks for older ones.
    private static readonly string[] Raised =
        ["Google.Protobuf", "Microsoft.Extensions.Configuration", "Microsoft.Extensions.Configuration.Binder"];

    [Fact]
    public async Task Our_packages_raise_only_the_versions_of_libraries_that_they_use()
    {
        await AssertSameVersionsAsync(Theirs, Ours);
        await AssertSameVersionsAsync([.. Theirs, "Npgsql"], [.. Theirs, .. Ours, "ActorPhysics.Receivers"]);
    }

    [Fact]
    public void Our_packages_depend_on_each_other_by_exact_version() =>
        Assert.Equal(["[0.0.0-packed]"], feed.ReadRanges(PackedFeed.IsOurs).Distinct());

    [Fact]
    public void Our_packages_exclude_the_next_minor_release_of_Akka()
    {
        string[] ranges = [.. feed.ReadRanges(package => package.StartsWith("Akka", StringComparison.Ordinal))];

        Assert.NotEmpty(ranges);
        Assert.All(ranges, range => Assert.EndsWith("1.6.0)", range, StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_package_for_services_renames_a_member_with_or_without_the_using()
    {
        Application application = await feed.RestoreAsync(["ActorPhysics.AspNetCore"]);
        await application.WriteAsync("Program.cs", """return; [RemovedMember("old")] record A([property: FormerName("b")] int C);""");
        await application.WriteAsync("B.cs", """using ActorPhysics.Wire.Machines; record B([property: FormerName("b")] int C);""");

        Assert.Empty(await application.CompileAsync());
    }

    [Theory]
    [InlineData("linux-x64", "librocksdb.so")]
    [InlineData("linux-musl-x64", "librocksdb-musl.so")]
    public async Task A_service_for_one_platform_has_one_RocksDB_library(string runtime, string library)
    {
        Application application = await feed.RestoreAsync(["ActorPhysics.AspNetCore"]);
        Assert.Equal([library], (await application.PublishAsync(runtime)).Where(file => file.StartsWith("librocksdb", StringComparison.Ordinal)));
    }

    /// <summary>Comparing versions misses a pin if the feed lacks the older version that Akka.NET asks for, as some do for LightningDB.</summary>
    [Fact]
    public async Task Our_packages_name_only_the_dependencies_that_they_use()
    {
        Application application = await feed.RestoreAsync([.. Ours, "ActorPhysics.Http", "ActorPhysics.Receivers"]);

        string[] allowed =
        [
            .. Theirs, "Akka", "Akka.Persistence", "Cronos", "Google.Protobuf", "Npgsql", "OpenTelemetry.Exporter.Prometheus.AspNetCore", "RocksDB",
            "System.IO.Hashing",
        ];
        Assert.Contains("Akka.Cluster.Sharding", application.DependenciesOfOurs);
        Assert.DoesNotContain(application.DependenciesOfOurs.Except(allowed), name => !PackedFeed.IsOurs(name) && !name.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_packages_for_archives_bring_only_their_providers_SDKs()
    {
        Application application = await feed.RestoreAsync(["ActorPhysics.S3", "ActorPhysics.AzureBlobs"]);
        Application node = await feed.RestoreAsync(["ActorPhysics.Nodes"]);

        Assert.Equal(
            ["AWSSDK.S3", "AWSSDK.SecurityToken", "Azure.Identity", "Azure.Storage.Blobs"],
            application.DependenciesOfOurs
                .Except(node.DependenciesOfOurs)
                .Where(name => !PackedFeed.IsOurs(name) && !name.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal))
                .Distinct()
                .Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("ActorPhysics.Entities.Client", false)]
    [InlineData("ActorPhysics.Entities.Http", false)]
    [InlineData("ActorPhysics.Entities", true)]
    public async Task Only_the_released_package_of_entities_brings_a_node(string package, bool hasNode)
    {
        Application application = await feed.RestoreAsync([package]);
        Assert.Contains("ActorPhysics.Entities.Client", application.Versions.Keys);
        Assert.Equal(hasNode, application.Versions.ContainsKey("ActorPhysics.Nodes"));
        Assert.Equal(hasNode, application.Versions.ContainsKey("ActorPhysics.Protocol"));
        Assert.DoesNotContain("ActorPhysics.Checking", application.Versions.Keys);
    }

    [Fact]
    public async Task An_application_cannot_use_what_is_public_only_for_our_other_packages()
    {
        Application application = await feed.RestoreAsync(["ActorPhysics.Client"]);
        await application.WriteAsync("Program.cs", "Console.WriteLine(ActorPhysics.Serialization.Json.TypeShape.NameOf(typeof(int)));");
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => application.CompileAsync());
        Assert.Contains("error APINTERNAL", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_application_compiles_the_async_operators_of_the_framework_and_runs_a_mended_SQLite()
    {
        // Only the test kit is named, so the Akka.NET host's build file has to arrive through another package.
        Application application = await feed.RestoreAsync(["ActorPhysics.Akka.TestKit"]);

        string[] lines = await application.RunAsync("""
            Console.WriteLine(string.Join(' ', await AsyncEnumerable.Range(1, 3).Select(number => number * 2).ToListAsync()));
            Console.WriteLine(System.Reflection.Assembly.Load("System.Linq.Async").GetName().Name);
            using var database = new Microsoft.Data.Sqlite.SqliteConnection("Data Source=:memory:");
            database.Open();
            Console.WriteLine(database.ServerVersion);
            """);

        Assert.Equal(["2 4 6", "System.Linq.Async"], lines[..2]);
        Assert.True(Version.Parse(lines[2]) >= new Version(3, 51, 3), $"SQLite {lines[2]} can corrupt a database when it resets its write-ahead log");
    }

    [Theory]
    [InlineData("ActorPhysics.Akka")]
    [InlineData("ActorPhysics.Hosting")]
    public async Task A_mistake_in_a_machine_breaks_the_build_unless_the_application_lowers_that_category(
        string package)
    {
        Application application = await feed.RestoreAsync([package]);
        await application.WriteAsync("Program.cs", """
            using ActorPhysics.Actors.StateMachines;

            return;

            sealed class Clock : StateMachine<int, DateTime>
            {
                public override DateTime Apply(in ApplyContext context, int command) => DateTime.UtcNow;
                public override IStateCapture Capture() => StateCapture.Json(0);
                public override void Restore(Stream snapshot) { }
            }
            """);

        await application.WriteAsync(".editorconfig", "[*.cs]\ndotnet_analyzer_diagnostic.severity = warning");
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => application.CompileAsync());
        Assert.Contains("error AP0001", failure.Message, StringComparison.Ordinal);

        await application.WriteAsync(
            ".editorconfig", "[*.cs]\ndotnet_analyzer_diagnostic.category-ActorPhysics.severity = warning");
        Assert.Contains("warning AP0001", Assert.Single(await application.CompileAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_mistake_in_an_entity_breaks_the_build()
    {
        Application application = await feed.RestoreAsync(["ActorPhysics.Akka"]);
        await application.WriteAsync("Program.cs", """
            return;

            sealed class Lamp : ActorPhysics.Entities.Entity<object>
            {
                public void Handle(int level) => CancelTimer("off");
                public void Handle(long level) => SetTimer("off", TimeSpan.Zero, "off");
            }
            """);

        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => application.CompileAsync());
        Assert.Contains("error AP0103", failure.Message, StringComparison.Ordinal);
    }

    private async Task AssertSameVersionsAsync(string[] withoutOurs, string[] withOurs)
    {
        Dictionary<string, string> before = (await feed.RestoreAsync(withoutOurs)).Versions;
        Dictionary<string, string> after = (await feed.RestoreAsync(withOurs)).Versions;

        Assert.Empty(before.Keys.Where(name => after.GetValueOrDefault(name) != before[name]).Except(Raised));
        Assert.Equal(
            ["Cronos", "RocksDB", "System.IO.Hashing", "ZstdSharp.Port"],
            after.Keys.Except(before.Keys).Where(name => !PackedFeed.IsOurs(name)).Order(StringComparer.Ordinal));
    }
}
