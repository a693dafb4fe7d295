using System.Text.Json;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <param name="Cluster">The number of the cluster that it was taken of.</param>
/// <param name="Time">The time in an archive; null for a backup file.</param>
internal sealed record Backup(int Cluster, string Path, string? Time)
{
    public string[] ToOptions() => Time is null ? ["--backup", Path] : ["--backup", Path, "--at", Time];
}

/// <summary>Runs the service, and does what its operator does. Each restore replaces the cluster with one of the next number.</summary>
internal sealed class Site(Host host, int nodes, Provider provider) : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("bookkeeping-");
    private readonly bool[] _runsNextBuild = new bool[nodes];
    private HostCluster? _cluster;
    private Backup? _source;
    private int _files;
    private bool _isRestoreHeld;

    public int Nodes => nodes;

    public int ClusterNumber { get; private set; } = 1;

    public HostCluster Cluster => _cluster ?? throw new InvalidOperationException("No cluster runs.");

    public EntityClient Entities => Cluster.EntitiesOf(1);

    private string Archive => _folder.CreateSubdirectory($"archive-{ClusterNumber}").FullName;

    public async Task StartAsync()
    {
        await StartClusterAsync(restoreSettings: "");
        await Cluster.UntilEntitiesAreCurrentAsync();
    }

    public async Task ChangeBuildAsync(int node)
    {
        await Cluster.KillAsync(node);
        _runsNextBuild[node - 1] = !_runsNextBuild[node - 1];
        await Cluster.StartAsync(node);
    }

    /// <summary>Splits one shard, or merges two if there are two.</summary>
    public async Task ReshardAsync(bool merges)
    {
        var control = new ControlClient(await Cluster.ConnectAsync());
        int shards = Assert.Single(await control.SpacesAsync()).Shards;
        await HostCluster.UntilAsync(async () =>
            (await (merges && shards > 1 ? control.MergeIntoAsync("entities", shards - 1) : control.SplitIntoAsync("entities", shards + 1))).IsSo);
        await HostCluster.UntilAsync(async () => (await control.DescribeAsync("entities"))!.Handoffs.IsEmpty);
    }

    /// <summary>Runs <c>actorphysics outbox</c> until every shard has answered.</summary>
    public async Task<string> OutboxAsync(params string[] arguments)
    {
        CliResult? result = null;
        await Eventually.HoldsAsync(async () => (result = await Cluster.RunAsync(["outbox", .. arguments])).ExitCode == 0, () => $"{result}");
        return result!.Output;
    }

    public async Task<Backup> BackUpAsync(bool toFile)
    {
        if (!toFile)
        {
            return new Backup(ClusterNumber, Archive, await Cluster.UntilArchivedAsync());
        }

        string file = NewPath();
        await Cluster.SucceedsAsync("backup", file);
        return new Backup(ClusterNumber, file, Time: null);
    }

    public async Task RestoreAsync(Backup backup)
    {
        await Cluster.UntilArchivedAsync();
        await Cluster.DisposeAsync();
        _cluster = null;
        _source = backup;
        ClusterNumber++;
        await StartClusterAsync(backup.Time is null ? await UnpackAsync(backup.Path) : SettingsToRestore(backup.Path, backup.Time));
        _isRestoreHeld = true;
    }

    /// <summary>Drops the waiting charges of meters that the provider has made, and releases the rest.</summary>
    public async Task ReleaseAsync()
    {
        Assert.Empty(_isRestoreHeld ? provider.ChargesFrom(ClusterNumber) : []);
        _isRestoreHeld = false;
        string keys = NewPath();
        await File.WriteAllLinesAsync(keys, provider.Attempts.Select(each => each.Key));

        // It exits with 1 if none of them waits.
        CliResult drop = await Cluster.RunAsync("waiting", "drop", "--destination", Provider.Meters, "--keys", keys);
        Assert.Matches(@"\n\d+ dropped", $"{drop}");
        await Cluster.SucceedsAsync("waiting", "release", "--all");
        await OutboxAsync("resume", "--all");
    }

    public async Task<CliResult> ExportAsync(Backup backup, string type)
    {
        CliResult export = await Cluster.RunAsync(["entities", "export", type, .. backup.ToOptions()]);
        Assert.Contains("entities exported", export.Errors, StringComparison.Ordinal);
        return export;
    }

    public async Task<CliResult> ImportAsync(IEnumerable<string> lines, params string[] options)
    {
        string file = NewPath();
        await File.WriteAllLinesAsync(file, lines);
        return await Cluster.RunAsync(["entities", "import", file, "--force", .. options]);
    }

    /// <summary>Puts back an entity that the last restore has erased again. Returns false if the backup does not have it.</summary>
    public async Task<bool> BringBackErasedAsync(string type, string id)
    {
        CliResult past = await Cluster.RunAsync(["entities", "get", type, id, "--with-erased", "--json", .. _source!.ToOptions()]);
        if (past.ExitCode != 0)
        {
            Assert.Contains($"there was no {type}/{id}", past.Errors, StringComparison.Ordinal);
            return false;
        }

        CliResult import = await ImportAsync([past.Output.Trim()], "--with-erased");
        Assert.True(import.ExitCode == 0, import.ToString());
        return true;
    }

    public async ValueTask DisposeAsync()
    {
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Delete(recursive: true);
    }

    private async Task StartClusterAsync(string restoreSettings)
    {
        int number = ClusterNumber;
        string settings = $$"""
            archive { address = {{JsonSerializer.Serialize(Archive)}}, interval = 200 ms }
            effects { min-backoff = 10 ms, max-backoff = 500 ms, max-attempts = 100000 }
            group-defaults.members = [{{string.Join(", ", Enumerable.Range(1, nodes))}}]
            config.auto-split = off
            """;
        _cluster = new HostCluster(host, nodes, settings)
        {
            Machines = (node, machines) =>
                _ = _runsNextBuild[node - 1] ? Builds.Register<NextBuild>(machines) : Builds.Register<FirstBuild>(machines),
            Effects = (_, effects) => provider.Serve(number, effects),
            Overrides = _ => restoreSettings,
        };
        await _cluster.StartAsync();
        await Entities.States<LedgerState>().ListAsync();
    }

    private async Task<string> UnpackAsync(string file)
    {
        string folder = NewPath();
        CliResult restore = await CommandLine.RunAsync("restore", file, "--with-erased", "--data", folder);
        Assert.True(restore.ExitCode == 0, restore.ToString());
        return await File.ReadAllTextAsync(Path.Combine(folder, "restore.conf"));
    }

    private string SettingsToRestore(string source, string time)
    {
        string id = host == Host.Akka ? ArchiveRestore.ClusterIdOf(new RestoreRequest(source, time, IsHeld: false, Archive, null)) : "specs";
        return $"actorphysics.cluster {{ id = {id}, restore-from = {JsonSerializer.Serialize(source)}, restore-to = \"{time}\" }}";
    }

    private string NewPath() => Path.Combine(_folder.FullName, $"file-{++_files}");
}
