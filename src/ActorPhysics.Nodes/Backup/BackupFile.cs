using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Backup;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosting.Backup;

/// <summary>Saves, verifies and restores backup files. See docs/operations/backup.md.</summary>
public static class BackupFile
{
    /// <summary>Writes a backup beside <paramref name="path"/> and renames it when it is durable, so a failure keeps an earlier backup of that name.</summary>
    /// <remarks>If <c>ACTORPHYSICS_BACKUP_KEY_FILE</c> is set, the file is encrypted. See docs/operations/backup-encryption.md.</remarks>
    /// <param name="write">Writes the content: <c>BackupClient.WriteAsync</c>.</param>
    /// <exception cref="ArgumentException">Something other than a backup has that name, or the key file cannot be used.</exception>
    public static async Task<BackupSummary> SaveAsync(string path, Func<Stream, Task<BackupSummary>> write)
    {
        ArgumentNullException.ThrowIfNull(write);
        path = ReplaceableFile(path);
        BackupKey? key = BackupKeys.Load().Current;
        string partial = path + ".partial";
        FileStream file = Create(partial);
        try
        {
            BackupSummary summary;
            await using (file.ConfigureAwait(false))
            {
                summary = await (key is null ? write(file) : WriteEncryptedAsync(file, key, write)).ConfigureAwait(false);
                Sync(file);
            }

            File.Move(partial, path, overwrite: true);
            FileSync.SyncFolder(Path.GetDirectoryName(path)!);
            return summary;
        }
        catch
        {
            File.Delete(partial);
            throw;
        }
    }

    /// <summary>Reads the whole file and checks its checksum.</summary>
    /// <exception cref="InvalidDataException">It is damaged, or no backup.</exception>
    public static BackupSummary Verify(string path) => BackupReader.ReadAll(path, static (_, reader) => reader.CopySection(Stream.Null)).Summary;

    /// <summary>
    /// Verifies a backup, then unpacks it. Nodes with empty storage whose settings include <see cref="SettingsIn"/> start as the restored cluster.
    /// </summary>
    /// <exception cref="InvalidDataException">The backup is damaged. Nothing was written.</exception>
    /// <exception cref="ArgumentException">
    /// The folder is not empty, or the backup has entities (see <see cref="RestoreWithErased"/>). Nothing was written.
    /// </exception>
    public static BackupSummary Restore(string path, string folder) => Restore(path, folder, majoritySpaces: []);

    /// <inheritdoc cref="Restore(string, string)"/>
    /// <param name="majoritySpaces">Spaces that get majority quorums for good, because their own rule does not fit the new nodes.</param>
    public static BackupSummary Restore(string path, string folder, IReadOnlyCollection<string> majoritySpaces) =>
        Restore(path, folder, majoritySpaces, hold: false);

    /// <inheritdoc cref="Restore(string, string, IReadOnlyCollection{string})"/>
    /// <param name="hold">Whether the restored cluster starts with its timers, calls and effects paused, until an operator resumes them.</param>
    public static BackupSummary Restore(
        string path, string folder, IReadOnlyCollection<string> majoritySpaces, bool hold) =>
        Restore(() => RequireNoEntities(BackupSections.OfFile(path)), folder, majoritySpaces, hold);

    /// <summary>
    /// Restores a backup that may have entities. Those that were erased after it come back, so erase them again.
    /// </summary>
    /// <inheritdoc cref="Restore(string, string, IReadOnlyCollection{string}, bool)" path="/param"/>
    public static BackupSummary RestoreWithErased(
        string path, string folder, IReadOnlyCollection<string>? majoritySpaces = null, bool hold = false) =>
        Restore(() => BackupSections.OfFile(path), folder, majoritySpaces ?? [], hold);

    internal static BackupSummary Restore(Func<BackupSections> open, string folder, IReadOnlyCollection<string> majoritySpaces, bool hold)
    {
        ArgumentNullException.ThrowIfNull(majoritySpaces);
        if (File.Exists(folder) || (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any(entry => Path.GetFileName(entry) != "lost+found")))
        {
            throw new ArgumentException($"'{folder}' is not an empty folder. A restore makes a new cluster and overwrites nothing.");
        }

        BackupSections backup = open();
        var contents = BackupContents.Read(backup);
        if (majoritySpaces.Except(contents.Items.Where(item => item.Kind == "space").Select(item => item.Name)).FirstOrDefault() is { } unknown)
        {
            throw new ArgumentException($"The backup has no space '{unknown}' with quorums.");
        }

        RestoreFolder.In(folder).Unpack(backup, [.. majoritySpaces], hold);
        return contents.Summary;
    }

    /// <summary>The HOCON file that <see cref="Restore(string, string)"/> wrote for a folder; null when nothing was restored there.</summary>
    /// <exception cref="InvalidDataException">The restore did not finish.</exception>
    public static string? SettingsIn(string folder) => RestoreFolder.In(folder).FindSettings();

    /// <summary>A backup holds all data, so only its owner may read it.</summary>
    internal static FileStream Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, Share = FileShare.None };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        // It is emptied only under the lock, because another command may be writing it.
        FileStream file = FileLock.Hold(new FileStream(path, options));
        file.SetLength(0);
        return file;
    }

    internal static void Sync(FileStream file)
    {
        file.Flush();
        FileSync.SyncFile(file.SafeFileHandle, file.Name);
    }

    private static BackupSections RequireNoEntities(BackupSections backup) =>
        backup.Manifest.Groups.Any(group => ErasureFrames.HoldsEntities(backup, group))
            ? throw new ArgumentException(
                "A file knows nothing of later erasures, so erased entities would come back. "
                + "Run 'actorphysics restore' with --erasures-from and your newest backup. "
                + "If nothing was erased since, or you will erase it again, call BackupFile.RestoreWithErased.")
            : backup;

    private static async Task<BackupSummary> WriteEncryptedAsync(Stream file, BackupKey key, Func<Stream, Task<BackupSummary>> write)
    {
        var output = new EncryptingStream(file, key, context: "");
        await using (output.ConfigureAwait(false))
        {
            BackupSummary summary = await write(output).ConfigureAwait(false);
            output.Complete();
            return summary;
        }
    }

    private static string ReplaceableFile(string path)
    {
        var file = new FileInfo(path);
        if (path == "-" || file.DirectoryName is "/dev" or "/dev/fd" || Directory.Exists(path) || !Directory.Exists(file.DirectoryName))
        {
            throw new ArgumentException($"'{path}' must name a regular file in a folder that exists.");
        }

        using FileStream? existing = file is { Exists: true, Length: > 0 } ? file.OpenRead() : null;
        return existing is null || BackupReader.HasMagic(existing)
            ? file.FullName
            : throw new ArgumentException($"'{path}' exists and is not a backup, so it is not replaced.");
    }
}
