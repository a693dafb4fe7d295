using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosting.Tests.Backup;

public sealed class BackupFileTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-backup-");

    private string Saved => Path.Combine(_folder.FullName, "backup");

    private string Target => Path.Combine(_folder.FullName, "new dätä ${x} #1");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Any_changed_missing_or_added_byte_is_refused_before_anything_is_written()
    {
        await SaveAsync();
        byte[] sound = await File.ReadAllBytesAsync(Saved);
        List<byte[]> damaged = [[.. sound, 0]];
        for (int at = 0; at < sound.Length; at++)
        {
            damaged.Add(sound[..at]);
            damaged.Add([.. sound[..at], (byte)~sound[at], .. sound[(at + 1)..]]);
        }

        foreach (byte[] bytes in damaged)
        {
            File.Delete(Saved);
            await File.WriteAllBytesAsync(Saved, bytes);
            Assert.Throws<InvalidDataException>(() => BackupFile.Restore(Saved, Target));
            Assert.False(Directory.Exists(Target));
        }
    }

    [Fact]
    public async Task The_generation_is_above_every_epoch_of_the_backup_when_the_clock_is_behind()
    {
        await SaveAsync(configEpoch: 9_000_000_000_000);

        BackupFile.Restore(Saved, Target);

        NodeOptions options = NodeOptions.Load(BackupFile.SettingsIn(Target)!);
        Assert.Equal(("restored-9000000001000", Path.Combine(Target, "restore")), (options.Cluster.Id, options.Cluster.RestoreFrom));
        Assert.Equal([(7UL, "counter", "register")], options.Groups.Select(group => (group.Id.Value, group.Name, group.Machine)));
    }

    [Fact]
    public async Task A_folder_in_use_is_refused_and_an_unfinished_one_does_not_start()
    {
        await SaveAsync();
        BackupFile.Restore(Saved, Target);

        Assert.Throws<ArgumentException>(() => BackupFile.Restore(Saved, Target));
        File.Delete(BackupFile.SettingsIn(Target)!);
        Assert.Throws<InvalidDataException>(() => BackupFile.SettingsIn(Target));
    }

    [Fact]
    public async Task A_failed_backup_keeps_the_earlier_one()
    {
        BackupSummary earlier = await SaveAsync();

        await Assert.ThrowsAsync<TimeoutException>(() => BackupFile.SaveAsync(Saved, async output =>
        {
            await output.WriteAsync(new byte[10_000]);
            throw new TimeoutException();
        }));

        Assert.Equal(earlier, BackupFile.Verify(Saved));
        Assert.Single(_folder.GetFiles());
    }

    [Fact]
    public async Task A_file_that_is_no_backup_is_not_replaced()
    {
        await File.WriteAllTextAsync(Saved, "notes");

        await Assert.ThrowsAsync<ArgumentException>(() => SaveAsync());

        Assert.Equal("notes", await File.ReadAllTextAsync(Saved));
    }

    private Task<BackupSummary> SaveAsync(ulong configEpoch = 1) => BackupFile.SaveAsync(Saved, async output =>
    {
        var manifest = new BackupManifest("old", default, [new BackupGroup(new GroupId(7), "counter", "register", new GroupIncarnation(1), new ConfigEpoch(configEpoch))]);
        using var writer = new BackupWriter(output, CancellationToken.None);
        await writer.BeginAsync(manifest);
        await writer.WriteChunkAsync("state"u8.ToArray());
        await writer.WriteChunkAsync(default);
        await writer.CompleteAsync();
        return manifest.Summary;
    });
}
