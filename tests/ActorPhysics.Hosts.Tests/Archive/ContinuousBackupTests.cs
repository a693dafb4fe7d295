using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosts.Tests.Deployments;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Archive;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ContinuousBackupTests : IDisposable
{
    private const int Wallets = 12;
    private const int LargeBytes = 1_000_000;
    private const string SumGroup = """
        groups = [ { id = 1, name = main, machine = sum, members = [1] }, { id = 2, name = config, machine = config, members = [1] } ]
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("archive-");

    private string Archive => Path.Combine(_folder.FullName, "first");

    private string NextArchive => Path.Combine(_folder.FullName, "second");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_cluster_restores_to_a_time_across_a_split_and_the_death_of_its_archiver(Host host)
    {
        string afterSplit;
        await using (HostCluster old = await ArchivedCluster.New(host, Archive).StartAsync())
        {
            await AddToAllAsync(old, 1);
            string atFirst = await old.UntilArchivedAsync();
            ActorPhysicsClient client = await old.ConnectAsync();
            await new KvClient(client, new GroupId(1)).PutAsync("large", new byte[LargeBytes]);
            await new ControlClient(client).SplitIntoAsync("entities", 6);
            await HostCluster.UntilLeadsAsync(client, new GroupId(2), new NodeId(3));
            await old.KillAsync(3);
            await AddToAllAsync(old, 10);
            afterSplit = await old.UntilArchivedAsync();
            await AddToAllAsync(old, 100);
            await old.UntilArchivedAsync();

            Assert.Equal((1, 11, 111), (await CentsAtAsync(atFirst), await CentsAtAsync(afterSplit), await CentsAtAsync("latest")));
            JsonNode summary = JsonNode.Parse((await CommandLine.RunAsync("archive", Archive, "--json")).Output)!;
            Assert.Empty(summary["gaps"]!.AsArray());
            Assert.DoesNotContain(old.Transcript, line => line.Contains("second cluster", StringComparison.Ordinal));
        }

        await using HostCluster restored = await ArchivedCluster.Restored(host, Archive, afterSplit, NextArchive).StartAsync();
        Assert.Equal(Enumerable.Repeat(12L, Wallets), await AddToAllAsync(restored, 1));
        var large = await new KvClient(await restored.ConnectAsync(), new GroupId(1)).GetAsync("large");
        Assert.Equal(LargeBytes, large.Result.Value!.Value.Length);
        await restored.UntilArchivedAsync();
        Assert.Equal(12, await CentsAtAsync("latest", NextArchive));
    }

    [Theory]
    [OnArchive(ArchiveKind.Folder)]
    [OnArchive(ArchiveKind.S3)]
    [OnArchive(ArchiveKind.Azure)]
    public async Task A_node_restores_straight_from_the_store_and_not_again_after_it_loses_its_disk(ArchiveKind kind)
    {
        string source = TestArchives.NewAddress(kind, _folder.FullName);
        string target = TestArchives.NewAddress(kind, _folder.FullName);
        await using (HostCluster old = await ArchivedCluster.New(Host.Standalone, source, nodes: 1).StartAsync())
        {
            await old.AddAsync("w0", 1);
            await old.UntilArchivedAsync();
        }

        await using HostCluster restored = await ArchivedCluster.Restored(Host.Standalone, source, "latest", target, nodes: 1).StartAsync();
        Assert.Equal(2, await restored.AddAsync("w0", 1));
        await restored.UntilArchivedAsync();
        Assert.Equal((1, 2), (await CentsAtAsync("latest", source), await CentsAtAsync("latest", target)));
        await restored.WipeAsync(1);

        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => restored.StartAsync(1));
        Assert.Contains("it imported the backup before", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("256 MiB", false)]
    [InlineData("1 KiB", true)]
    public async Task A_failing_store_stops_no_write_and_leaves_a_gap_only_beyond_the_held_log(string held, bool hasGap)
    {
        string settings = $"archive.max-held-log-bytes = {held}, snapshots.every-entries = 8, limits.log-cache-bytes = 1 MiB";
        await using HostCluster cluster = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1, settings).StartAsync();
        await cluster.AddAsync("w0", 1);
        await cluster.UntilArchivedAsync();

        // A file in the place of a folder makes the store's calls fail in the operating system.
        string points = Path.Combine(Archive, "points");
        await cluster.KillAsync(1);
        Directory.Move(points, points + ".away");
        await File.WriteAllTextAsync(points, "");
        await cluster.StartAsync(1);
        await cluster.AddAsync("w0", 1);
        await cluster.UntilArchiveAsync(status => status.NeedsAttention);
        for (int seed = 0; seed < 60; seed++)
        {
            await cluster.EntitiesOf(1).Get<Wallet>("w0").AskAsync(new Scramble(StateBytes: 60_000, seed));
        }

        Health health = Health.OfNode(await cluster.StatusAsync(1));
        Assert.Matches("^continuous backup: Cannot .*; the last restore point is", Assert.Single(health.Problems).Description);
        Assert.Equal((HealthLevel.Degraded, true), (health.Level, health.IsSound));

        await cluster.StopAsync(1);
        File.Delete(points);
        Directory.Move(points + ".away", points);
        await cluster.StartAsync(1);
        await cluster.AddAsync("w0", 1);
        await cluster.UntilArchivedAsync();
        ArchiveStatus status = await cluster.UntilArchiveAsync(status => !status.NeedsAttention);
        Assert.Equal(hasGap, status.LastGap?.Reason.Contains("has trimmed entries", StringComparison.Ordinal) == true);
        CliResult summary = await CommandLine.RunAsync("archive", Archive);
        Assert.Equal(hasGap, summary.Output.Contains("gap: no restore point between", StringComparison.Ordinal));
        Assert.Equal(3, await CentsAtAsync("latest"));
        health = Health.OfNode(await cluster.StatusAsync(1));
        Assert.Equal(hasGap ? HealthLevel.Degraded : HealthLevel.Healthy, health.Level);
        Assert.All(health.Problems, problem => Assert.Contains("has trimmed entries", problem.Description, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_second_cluster_with_the_same_settings_writes_nothing_into_the_archive()
    {
        await using (HostCluster first = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1).StartAsync())
        {
            await first.AddAsync("w0", 1);
            await first.UntilArchivedAsync();
        }

        string[] before = Directory.GetFiles(Archive, "*", SearchOption.AllDirectories);
        await using HostCluster second = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1).StartAsync();
        await second.AddAsync("w0", 5);

        ArchiveStatus status = await second.UntilArchiveAsync(status => status.NeedsAttention);
        Assert.Contains("belongs to another cluster with the id 'specs'", status.Trouble, StringComparison.Ordinal);
        Assert.Equal(before, Directory.GetFiles(Archive, "*", SearchOption.AllDirectories));
        Assert.Equal(1, await CentsAtAsync("latest"));
    }

    [Fact]
    public async Task A_state_machine_replays_only_under_a_build_that_gives_the_same_results()
    {
        await using (HostCluster old = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1, SumGroup, new Build().AddTo).StartAsync())
        {
            await old.UntilArchivedAsync();
            Assert.Equal(7, await SumAsync(old, 7));

            // This entry carries the digest of the one before.
            await SumAsync(old, 0);
            await old.UntilArchivedAsync();
        }

        await using HostCluster changed =
            ArchivedCluster.Restored(Host.Standalone, Archive, "latest", NextArchive, nodes: 1, SumGroup, new Build { Factor = 2 }.AddTo);
        var refusal = await Assert.ThrowsAsync<NodeStartException>(changed.StartAsync);
        Assert.Contains("'sum' cannot replay the archived commands: this build gives other results", refusal.Message, StringComparison.Ordinal);

        await using HostCluster same =
            ArchivedCluster.Restored(Host.Standalone, Archive, "latest", NextArchive, nodes: 1, SumGroup, new Build().AddTo);
        await same.StartAsync();
        Assert.Equal(8, await SumAsync(same, 1));
    }

    [Fact]
    public async Task A_new_build_of_a_state_machine_gets_a_base_and_so_does_an_archive_that_has_lost_a_point()
    {
        Build build = new();
        await using HostCluster cluster = ArchivedCluster.New(Host.Standalone, Archive, nodes: 1, SumGroup, machines => build.AddTo(machines));
        await cluster.StartAsync();
        await cluster.UntilArchivedAsync();
        await SumAsync(cluster, 7);
        await cluster.StopAsync(1);

        // It has a class of its own, and other results. The final snapshot makes that safe for the replica.
        build = new Build { IsVersioned = true, Factor = 2 };
        await cluster.StartAsync(1);
        await HostCluster.UntilAsync(() => Task.FromResult(Bases().Length == 2));
        foreach (long number in (long[])[1, 2, 3])
        {
            await SumAsync(cluster, number);
            await cluster.UntilArchivedAsync();
        }

        await cluster.StopAsync(1);
        File.Delete(Directory.GetFiles(Path.Combine(Archive, "points", "000000")).Order(StringComparer.Ordinal).SkipLast(1).Last());
        await cluster.StartAsync(1);
        await cluster.UntilArchivedAsync();
        Assert.Equal(3, Bases().Length);

        await using HostCluster restored = ArchivedCluster.Restored(Host.Standalone, Archive, "latest", NextArchive, nodes: 1, SumGroup, build.AddTo);
        await restored.StartAsync();
        Assert.Equal(19, await SumAsync(restored, 0));

        string[] Bases() => Directory.GetFiles(Path.Combine(Archive, "bases"));
    }

    [Fact]
    public async Task A_folder_that_the_nodes_do_not_share_is_reported_before_the_leader_changes()
    {
        await using HostCluster cluster = ArchivedCluster.New(Host.Standalone, Archive);
        cluster.Overrides = node => $"actorphysics.archive.address = {JsonSerializer.Serialize($"{Archive}-{node}")}";
        await cluster.StartAsync();

        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("health")).Output.Contains("must be shared", StringComparison.Ordinal));
    }

    private static Task<long[]> AddToAllAsync(HostCluster cluster, long cents) =>
        Task.WhenAll(Enumerable.Range(0, Wallets).Select(wallet => cluster.AddAsync($"w{wallet}", cents)));

    private static async Task<long> SumAsync(HostCluster cluster, long number)
    {
        ActorPhysicsClient client = await cluster.ConnectAsync();
        return (await new MachineClient<long, long, int, long>(client, new GroupId(1)).ApplyAsync(number)).Result;
    }

    private Task<long> CentsAtAsync(string time, string? archive = null) => ArchivedCluster.CentsAtAsync(archive ?? Archive, time);
}
