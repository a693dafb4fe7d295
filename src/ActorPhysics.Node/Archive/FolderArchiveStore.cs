using ActorPhysics.Actors.Platform;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Wire.Archive;

namespace ActorPhysics.Hosting.Archive;

/// <summary>An archive in a folder that all nodes reach, with a file for each object.</summary>
internal sealed class FolderArchiveStore(string path) : IArchiveStore
{
    private const string PartialSuffix = ".partial";

    public string Location { get; } = Path.GetFullPath(path);

    public Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        RunAsync(() => TryCreate(PathOf(name), content), cancellation);

    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellation) => RunAsync(() => Read(PathOf(name)), cancellation);

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation) => RunAsync(() => List(PathOf(folder)), cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) => RunAsync(() => Delete(PathOf(name)), cancellation);

    public void Dispose()
    {
    }

    /// <summary>A network file system can hang, so the caller may stop waiting.</summary>
    private static async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellation)
    {
        try
        {
            return await Task.Run(work, cancellation).WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (UnauthorizedAccessException fault)
        {
            throw new IOException(fault.Message, fault);
        }
    }

    private static bool TryCreate(string file, ReadOnlyMemory<byte> content)
    {
        string folder = Path.GetDirectoryName(file)!;
        bool isNewFolder = !Directory.Exists(folder);
        Directory.CreateDirectory(folder);
        string partial = $"{file}.{Guid.NewGuid():N}{PartialSuffix}";
        try
        {
            using (FileStream output = BackupFile.Create(partial))
            {
                output.Write(content.Span);
                BackupFile.Sync(output);
            }

            File.Move(partial, file, overwrite: false);
        }
        catch (IOException) when (File.Exists(file))
        {
            return false;
        }
        finally
        {
            File.Delete(partial);
        }

        FileSync.SyncFolder(folder);
        foreach (string parent in isNewFolder ? FileSync.ParentsToSync(folder) : [])
        {
            FileSync.SyncFolder(parent);
        }

        return true;
    }

    private static byte[]? Read(string file)
    {
        try
        {
            return File.ReadAllBytes(file);
        }
        catch (Exception fault) when (fault is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    private static bool Delete(string file)
    {
        if (File.Exists(file))
        {
            File.Delete(file);
        }

        return true;
    }

    private IReadOnlyList<string> List(string folder) => !Directory.Exists(folder) ? []
        : [.. Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories)
            .Where(file => !file.EndsWith(PartialSuffix, StringComparison.Ordinal))
            .Select(file => Path.GetRelativePath(Location, file).Replace(Path.DirectorySeparatorChar, '/'))
            .Order(StringComparer.Ordinal)];

    private string PathOf(string name) => Path.Combine(Location, name);
}
