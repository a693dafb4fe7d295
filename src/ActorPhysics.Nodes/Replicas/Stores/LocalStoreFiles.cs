using System.Runtime.InteropServices;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Platform;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>The files of this machine.</summary>
internal sealed class LocalStoreFiles : StoreFiles
{
    private LocalStoreFiles()
    {
    }

    public static LocalStoreFiles Instance { get; } = new();

    public override bool HasFolder(string folder) => Directory.Exists(folder);

    public override void CreateFolder(string folder) => OwnerOnly.CreateFolder(folder);

    public override string[] FoldersIn(string folder) => Directory.GetDirectories(folder);

    public override string[] FilesIn(string folder) => Directory.GetFiles(folder);

    public override void MoveFolder(string source, string target) => Directory.Move(source, target);

    public override void DeleteFolder(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    public override void SyncFolder(string folder) => FileSync.SyncFolder(folder);

    public override void SyncParents(string path)
    {
        foreach (string folder in FileSync.ParentsToSync(path))
        {
            FileSync.SyncFolder(folder);
        }
    }

    public override long? LengthOf(string path) => new FileInfo(path) is { Exists: true } file ? file.Length : null;

    public override Stream OpenRead(string path) => new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    public override Stream CreateFile(string path) =>
        new FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Read, bufferSize: 0);

    public override void SyncFile(Stream file)
    {
        var created = (FileStream)file;
        FileSync.SyncFile(created.SafeFileHandle, created.Name);
    }

    public override void MoveFile(string source, string target) => File.Move(source, target, overwrite: true);

    public override void DeleteFile(string path) => File.Delete(path);

    public override void CopyFile(string source, string target) => File.Copy(source, target);

    /// <summary>Makes a hard link, or a durable copy where the file system has none.</summary>
    public override void ShareFile(string source, string target)
    {
        if (OperatingSystem.IsWindows() ? !CreateHardLinkW(target, source, 0) : Link(source, target) != 0)
        {
            using Stream input = OpenRead(source);
            WriteDurably(target, input.CopyTo);
        }
    }

    public override IDisposable Lock(string path) => FileLock.Take(path);

    [DllImport("libc", EntryPoint = "link")]
    private static extern int Link([MarshalAs(UnmanagedType.LPUTF8Str)] string source, [MarshalAs(UnmanagedType.LPUTF8Str)] string target);

    [DllImport("kernel32", CharSet = CharSet.Unicode)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool CreateHardLinkW(string target, string source, nint security);
}
