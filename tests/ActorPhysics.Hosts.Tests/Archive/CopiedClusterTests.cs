using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Archive;

/// <summary>Clusters that were made from a copy of the disks, and have the original's archive in their settings.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CopiedClusterTests : IDisposable
{
    private const string Refused = "This cluster is not backed up";
    private const string Contested = "Only this one is backed up";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("archive-");

    private string Archive => Path.Combine(_folder.FullName, "archive");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [OnArchive(ArchiveKind.Folder)]
    [OnArchive(ArchiveKind.S3)]
    [OnArchive(ArchiveKind.Azure)]
    public async Task A_copy_beside_the_original_is_not_backed_up_and_both_say_so_until_it_stops(ArchiveKind kind)
    {
        string archive = TestArchives.NewAddress(kind, _folder.FullName);
        await using HostCluster original = ArchivedCluster.New(Host.Standalone, archive, nodes: 1);
        await using HostCluster copy = await RunAndCopyAsync(original, archive);
        await original.StartAsync(1);
        await original.UntilArchivedAsync();
        await copy.StartAsync(1);
        await copy.AddAsync("w0", 900);

        await UntilHealthSaysAsync(copy, Refused);
        await UntilHealthSaysAsync(original, Contested);
        await original.AddAsync("w0", 1);
        Assert.Equal(2, await ArchivedCluster.CentsAtAsync(archive, await original.UntilArchivedAsync()));

        await copy.StopAsync(1);
        await original.UntilArchiveAsync(status => !status.NeedsAttention);
        Assert.Equal(2, await ArchivedCluster.CentsAtAsync(archive));
    }

    [Fact]
    public async Task An_original_that_resumes_after_its_copy_is_refused_until_an_operator_hands_the_archive_back()
    {
        await using HostCluster original = ArchivedCluster.New(Host.Standalone, Archive, nodes: 1);
        await using HostCluster copy = await RunAndCopyAsync(original, Archive);
        await copy.StartAsync(1);
        await copy.AddAsync("w0", 900);
        string ofCopy = await copy.UntilArchivedAsync();
        await original.StartAsync(1);
        await original.AddAsync("w0", 1);
        await UntilHealthSaysAsync(original, Refused);

        // The operator has a key, and the nodes have none.
        string key = $"ACTORPHYSICS_BACKUP_KEY_FILE={new BackupKeyFiles(_folder.FullName).FileOf("own")}";
        CliResult takeOver = await CommandLine.RunWithEnvAsync(key, "archive", Archive, "--take-over", "--nodes", $"{original.AddressOf(1)}");
        Assert.True(takeOver.ExitCode == 0, takeOver.ToString());
        await original.UntilArchivedAsync();
        await UntilHealthSaysAsync(copy, Refused);
        Assert.Equal((901, 2), (await ArchivedCluster.CentsAtAsync(Archive, ofCopy), await ArchivedCluster.CentsAtAsync(Archive)));
        Assert.Contains("Nothing was changed", (await original.RunAsync("archive", Archive, "--take-over")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Older_disks_that_are_put_back_do_not_bury_the_writes_that_they_lack()
    {
        await using HostCluster cluster = ArchivedCluster.New(Host.Standalone, Archive, nodes: 1);
        await using HostCluster snapshot = await RunAndCopyAsync(cluster, Archive);
        await cluster.StartAsync(1);
        await cluster.AddAsync("w0", 10);
        await cluster.UntilArchivedAsync();
        await cluster.WipeAsync(1);
        CopyFolder(snapshot.DataOf(1), cluster.DataOf(1));
        await cluster.StartAsync(1);

        Assert.Equal(3, await cluster.AddAsync("w0", 2));
        await UntilHealthSaysAsync(cluster, Refused);
        Assert.Equal(11, await ArchivedCluster.CentsAtAsync(Archive));
        CliResult verified = await CommandLine.RunAsync("restore", Archive, "--verify");
        Assert.Contains("does not have its writes", verified.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_idle_writer_answers_a_newcomer_with_a_point_that_no_copy_can_continue()
    {
        await using HostCluster cluster = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1, register: _ => { }).StartAsync();
        await cluster.UntilArchivedAsync();
        using IArchiveStore store = ArchiveStores.Open(Archive);
        var objects = new ArchiveObjects(store, CancellationToken.None);
        ArchiveTail before = await ArchiveTail.ReadAsync(objects);
        var newcomer = new ArchiveClaim(new ClientOptions { Nodes = [] }, objects, new() { Place = 7 }, CommandLine.Patience);

        Assert.True(await newcomer.AskForTurnAsync(before, CancellationToken.None));

        RestorePoint answer = await objects.ReadPointAsync(before.Number + 1);
        Assert.NotEqual(ArchiveOwners.LeadingGroupOf(before.Last!.Manifest).EntryHash, ArchiveOwners.LeadingGroupOf(answer.Manifest).EntryHash);
        await HostCluster.UntilAsync(async () => await objects.FindAsync(ArchiveNames.Rival) is null);
        await cluster.UntilArchivedAsync();
        Assert.DoesNotContain(cluster.Transcript, line => line.Contains(Contested, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_point_without_links_is_held_to_its_digests_by_every_reader()
    {
        await using HostCluster cluster = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1).StartAsync();
        await cluster.UntilArchivedAsync();
        await cluster.AddAsync("w0", 1);
        await cluster.UntilArchivedAsync();
        await cluster.AddAsync("w0", 1);
        await cluster.UntilArchivedAsync();
        await cluster.StopAsync(1);
        using IArchiveStore store = ArchiveStores.Open(Archive);
        var objects = new ArchiveObjects(store, CancellationToken.None);
        RestorePoint last = (await ArchiveTail.ReadAsync(objects)).Last! with { Previous = 0 };
        string name = ArchiveNames.Point(last.Number);
        await ReplaceAsync(last);
        Assert.Equal(2, await ArchivedCluster.CentsAtAsync(Archive));

        await ReplaceAsync(last with { Manifest = last.Manifest with { Groups = [.. last.Manifest.Groups.Select(x => x with { Digest = 7 })] } });
        string[][] readers =
        [
            ["restore", Archive, "--verify"],
            ["restore", Archive, "--data", Path.Combine(_folder.FullName, "restored")],
            ["backup", Path.Combine(_folder.FullName, "file"), "--from", Archive],
            ["entities", "export", "wallet", "--backup", Archive],
        ];
        foreach (string[] reader in readers)
        {
            CliResult result = await CommandLine.RunAsync(reader);
            Assert.True(result.ExitCode == 1 && result.Errors.Contains($"'{name}' does not continue", StringComparison.Ordinal), result.ToString());
        }

        async Task ReplaceAsync(RestorePoint point)
        {
            await objects.DeleteAsync(name);
            await objects.TryCreateAsync(name, point.ToMessage());
        }
    }

    /// <summary>Both are stopped afterwards, with one cent in the wallet.</summary>
    private static async Task<HostCluster> RunAndCopyAsync(HostCluster original, string archive)
    {
        await original.StartAsync();
        await original.AddAsync("w0", 1);
        await original.UntilArchivedAsync();
        await original.StopAsync(1);
        HostCluster copy = ArchivedCluster.New(Host.Standalone, archive, nodes: 1);
        CopyFolder(original.DataOf(1), copy.DataOf(1));
        return copy;
    }

    internal static void CopyFolder(string from, string to)
    {
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    private static Task UntilHealthSaysAsync(HostCluster cluster, string text) => HostCluster.UntilAsync(
        async () => Health.OfNode(await cluster.StatusAsync(1)).Problems.Any(problem => problem.Description.Contains(text, StringComparison.Ordinal)),
        text);
}
