namespace ActorPhysics.Nodes.Replicas.Platform;

/// <summary>
/// Keeps a node's data from the machine's other users. What exists already keeps the permissions that an operator gave it, and on Windows
/// everything inherits those of its folder.
/// </summary>
internal static class OwnerOnly
{
    private const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>This also protects the files that RocksDB and SQLite create in it. Missing parents get the usual permissions.</summary>
    public static void CreateFolder(string path) =>
        _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, ReadWrite | UnixFileMode.UserExecute);

    /// <summary>For a database that SQLite has just created. Its log files then get the same permissions.</summary>
    internal static void RestrictIfEmpty(string? path)
    {
        try
        {
            if (!OperatingSystem.IsWindows() && File.Exists(path) && new FileInfo(path).Length == 0)
            {
                File.SetUnixFileMode(path, ReadWrite);
            }
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The file is another user's, or its file system has no permissions.
        }
    }
}
