using System.Text;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Archive;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EncryptedBackupTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("archive-");
    private readonly BackupKeyFiles _keys;

    public EncryptedBackupTests() => _keys = new BackupKeyFiles(_folder.FullName);

    private string Archive => Path.Combine(_folder.FullName, "archive");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [BothHosts]
    public async Task After_a_rotation_the_new_key_alone_restores_and_a_node_without_the_key_stores_nothing(Host host)
    {
        await using (HostCluster old = ArchivedCluster.New(host, Archive, nodes: 1))
        {
            await StartWithAsync(old, _keys.FileOf("first"));
            await old.UntilArchivedAsync();
            CliResult plain = await old.RunAsync("backup", Path.Combine(_folder.FullName, "plain"));
            Assert.StartsWith("warning: The cluster encrypts its archive", plain.Errors, StringComparison.Ordinal);
            await old.StopAsync(1);

            await StartWithAsync(old, keyFile: null);
            ArchiveStatus status = await old.UntilArchiveAsync(status => status.NeedsAttention);
            Assert.Contains("is encrypted with the key 'first'", status.Trouble, StringComparison.Ordinal);
            Assert.DoesNotContain("no restore point yet", (await old.RunAsync("health")).Output, StringComparison.Ordinal);
            await old.StopAsync(1);

            await StartWithAsync(old, _keys.FileOf("second", "first"));
            await HostCluster.UntilAsync(() => Task.FromResult(Directory.GetFiles(Path.Combine(Archive, "bases")).Length == 2));
            await old.UntilArchivedAsync();
        }

        string[] objects = [.. ((string[])["bases", "parts", "points"])
            .SelectMany(folder => Directory.GetFiles(Path.Combine(Archive, folder), "*", SearchOption.AllDirectories))];
        Assert.All(objects, file => Assert.Equal("APENCOB1", Encoding.ASCII.GetString(File.ReadAllBytes(file), 0, 8)));
        Assert.DoesNotContain(objects, file => BackupReader.HasMagic(new MemoryStream(File.ReadAllBytes(file))));

        await using HostCluster restored =
            await ArchivedCluster.Restored(host, Archive, "latest", $"{Archive}-next", nodes: 1, keyFile: _keys.FileOf("second")).StartAsync();
        Assert.Equal(4, await restored.AddAsync("w0", 1));
    }

    [Fact]
    public async Task The_variable_alone_makes_the_commands_write_and_read_encrypted_files()
    {
        await using (HostCluster cluster = await ArchivedCluster.New(Host.Standalone, Archive, nodes: 1).StartAsync())
        {
            await cluster.AddAsync("w0", 987_654_321);
            await cluster.UntilArchivedAsync();
        }

        string plain = Path.Combine(_folder.FullName, "plain");
        string secret = Path.Combine(_folder.FullName, "secret");
        string key = $"ACTORPHYSICS_BACKUP_KEY_FILE={_keys.FileOf("first")}";
        CliResult[] results =
        [
            await CommandLine.RunAsync("backup", plain, "--from", Archive),
            await CommandLine.RunWithEnvAsync(key, "backup", secret, "--from", Archive),
            await CommandLine.RunWithEnvAsync(key, "entities", "get", "wallet", "w0", "--backup", secret),
        ];

        Assert.All(results, result => Assert.True(result.ExitCode == 0, result.ToString()));
        Assert.Contains("987654321", results[^1].Output, StringComparison.Ordinal);
        Assert.Equal((true, false), (ShowsCents(plain), ShowsCents(secret)));
        CliResult keyless = await CommandLine.RunAsync("restore", secret, "--verify");
        Assert.Contains("is encrypted with the key 'first'", keyless.FirstError, StringComparison.Ordinal);

        static bool ShowsCents(string file) => File.ReadAllBytes(file).AsSpan().IndexOf("987654321"u8) >= 0;
    }

    private static async Task StartWithAsync(HostCluster cluster, string? keyFile)
    {
        cluster.Overrides = _ => $"actorphysics.{ArchivedCluster.KeySetting(keyFile)}";
        await cluster.StartAsync(1);
        await cluster.AddAsync("w0", 1);
    }
}
