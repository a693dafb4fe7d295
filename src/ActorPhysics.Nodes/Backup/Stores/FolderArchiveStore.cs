using System.IO.Enumeration;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>An archive in a folder that all nodes reach, with a file for each object. The first write creates the folder.</summary>
internal sealed class FolderArchiveStore(string path) : IArchiveStore
{
    /// <summary>Holds files while they are written. No name of an object has an underscore.</summary>
    private const string PartialFolder = "_partial";
    private const int MaxThreads = 16;
    private const int MaxLinkAttempts = 10;
    private const int LooksAtTemporaryFiles = 10;

    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Longer than any write, and than any likely difference between the clocks of a node and a file server.</summary>
    private static readonly TimeSpan StaleAge = TimeSpan.FromDays(1);

    private readonly SemaphoreSlim _threads = new(MaxThreads);
    private volatile bool _isRootDurable;

    public string Location { get; } = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    public Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        RunAsync(() => TryCreate(name, content, cancellation), cancellation);

    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellation) => RunAsync(() => Read(name), cancellation);

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation) =>
        RunAsync<IReadOnlyList<string>>(() => [.. List(folder).Where(name => !IsTemporary(name))], cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) => RunAsync(() => Delete(name), cancellation);

    public async Task FindRemnantsAsync(StoreRemnants found, CancellationToken cancellation)
    {
        List<string> names = await RunAsync(() => List("").FindAll(IsTemporary), cancellation).ConfigureAwait(false);

        // The file of a write that is under way soon goes.
        for (int look = 0; look < LooksAtTemporaryFiles && names.Count > 0; look++)
        {
            await Task.Delay(LookPause, cancellation).ConfigureAwait(false);
            await RunAsync(() => names.RemoveAll(name => !File.Exists(PathOf(name))), cancellation).ConfigureAwait(false);
        }

        names.ForEach(name => found.Add("temporary files", name, writtenAt: null));
    }

    public void Dispose()
    {
    }

    /// <summary>NFS renames a deleted file that is still open.</summary>
    private static bool IsTemporary(string name) =>
        name.StartsWith($"{PartialFolder}/", StringComparison.Ordinal) || Path.GetFileName(name).StartsWith(".nfs", StringComparison.Ordinal);

    private static bool TryTidy(Action tidy)
    {
        try
        {
            tidy();
            return true;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static void DeleteStale(DirectoryInfo partials)
    {
        foreach (FileInfo file in partials.EnumerateFiles("*.partial").Where(file => DateTime.UtcNow - file.LastWriteTimeUtc > StaleAge))
        {
            file.Delete();
        }
    }

    private static bool TryLink(string partial, string file)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                Directory.CreateDirectory(Path.GetDirectoryName(file)!);
                return FileLink.TryCreate(partial, file);
            }
            catch (IOException) when (attempt < MaxLinkAttempts)
            {
                // A delete may have just removed the folder, because it was empty. .NET reports that in several ways.
                continue;
            }
        }
    }

    /// <summary>A network file system can hang, so calls get a few threads of their own and leave the pool to the node.</summary>
    private async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellation)
    {
        await _threads.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return await Task.Factory.StartNew(work, cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
        }
        finally
        {
            _threads.Release();
        }
    }

    private bool TryCreate(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        RefuseFileAsRoot();
        DirectoryInfo partials = Directory.CreateDirectory(PathOf(PartialFolder));
        TryTidy(() => DeleteStale(partials));
        string partial = Path.Combine(partials.FullName, $"{Guid.NewGuid():N}.partial");
        try
        {
            using (FileStream output = BackupFile.Create(partial))
            {
                output.Write(content.Span);
                BackupFile.Sync(output);
            }

            // A caller that has stopped waiting may have changed the content meanwhile.
            cancellation.ThrowIfCancellationRequested();
            bool isCreated = TryLink(partial, PathOf(name));

            // Also if the name existed: whoever created it may have crashed before this step.
            SyncFolders(name);
            return isCreated;
        }
        finally
        {
            TryTidy(() => File.Delete(partial));
        }
    }

    private void SyncFolders(string name)
    {
        IEnumerable<string> aboveRoot = _isRootDurable ? [] : FileSync.ParentsToSync(Location);
        foreach (string folder in FoldersOf(name).Append(Location).Concat(aboveRoot))
        {
            FileSync.SyncFolder(folder);
        }

        _isRootDurable = true;
    }

    private byte[]? Read(string name)
    {
        try
        {
            return File.ReadAllBytes(PathOf(name));
        }
        catch (Exception fault) when (fault is FileNotFoundException or DirectoryNotFoundException)
        {
            RefuseFileAsRoot();
            return null;
        }
    }

    private List<string> List(string folder)
    {
        try
        {
            // A folder that cannot be read is an error, except the one that a file system keeps for itself at the top of a volume.
            var options = new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = false, AttributesToSkip = 0 };
            var files = new FileSystemEnumerable<string>(PathOf(folder), (ref entry) => entry.ToFullPath(), options)
            {
                ShouldRecursePredicate = (ref entry) => entry.FileName is not "lost+found",
                ShouldIncludePredicate = (ref entry) => !entry.IsDirectory,
            };
            return [.. files.Select(file => Path.GetRelativePath(Location, file).Replace(Path.DirectorySeparatorChar, '/'))];
        }
        catch (DirectoryNotFoundException)
        {
            RefuseFileAsRoot();
            return [];
        }
    }

    private bool Delete(string name)
    {
        try
        {
            File.Delete(PathOf(name));
        }
        catch (DirectoryNotFoundException)
        {
            RefuseFileAsRoot();
            return false;
        }

        foreach (string folder in FoldersOf(name))
        {
            // The system refuses to delete a folder that is not empty.
            if (!TryTidy(() => Directory.Delete(folder)))
            {
                break;
            }
        }

        return true;
    }

    /// <summary>.NET reports a file in the place of a folder as a missing folder.</summary>
    private void RefuseFileAsRoot()
    {
        if (File.Exists(Location))
        {
            throw new IOException("It is a file, and not a folder.");
        }
    }

    /// <summary>The folders between an object and the root, from the deepest.</summary>
    private IEnumerable<string> FoldersOf(string name)
    {
        for (int end = name.LastIndexOf('/'); end > 0; end = name.LastIndexOf('/', end - 1))
        {
            yield return PathOf(name[..end]);
        }
    }

    private string PathOf(string name) => Path.Combine(Location, name);
}
