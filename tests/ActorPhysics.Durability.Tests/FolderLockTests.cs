using System.Diagnostics;
using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Testing;

namespace ActorPhysics.Durability.Tests;

/// <summary>The worker runs with .NET's own file locking turned off. Releases up to 0.2.0 lock with <see cref="FileShare.None"/>.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FolderLockTests
{
    [FaultTheory]
    [InlineData("write-ahead", "folder.lock journal.lock")]
    [InlineData("sqlite", "folder.lock journal.lock")]
    [InlineData("akka-wal", "folder.lock journal.lock")]
    [InlineData("akka" + Store.OnDisk, "lock")]
    public async Task A_running_node_keeps_an_earlier_release_out(string kind, string locks)
    {
        await using var node = new FaultyProcess(kind);
        await node.OpenAndWriteAsync();

        Assert.All(locks.Split(' '), name =>
        {
            string file = Directory.GetFiles(node.Folder, name, SearchOption.AllDirectories).Single();
            Assert.Throws<IOException>(() => File.Open(file, FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose());
        });
    }

    [FaultTheory]
    [InlineData("write-ahead")]
    public async Task A_node_does_not_start_beside_an_earlier_release_or_without_a_working_lock(string kind)
    {
        await using var node = new FaultyProcess(kind);
        await using (File.Open(Path.Combine(Directory.CreateDirectory(node.Folder).FullName, "folder.lock"), FileMode.Create, FileAccess.ReadWrite, FileShare.None))
        {
            Assert.Contains("in use", await node.OpenAsync(), StringComparison.Ordinal);
        }

        foreach (Fault fault in (Fault[])[Fault.LockEnolck, Fault.LockIgnored])
        {
            await node.InjectAsync(fault);
            Assert.Contains("no working file locks", await node.OpenAsync(), StringComparison.Ordinal);
        }

        await node.InjectAsync(Fault.None);
        await node.OpenAndWriteAsync();
    }

    [UnixFact]
    public void Deleting_the_lock_file_lets_nobody_in()
    {
        InFolder(path =>
        {
            using DataFolder held = Open(path);
            File.Delete(Path.Combine(path, "folder.lock"));

            Assert.Equal(StorageFaultKind.InUse, Assert.Throws<StorageException>(() => Open(path)).Kind);
        });
    }

    [LinuxFact]
    public void A_child_process_does_not_keep_the_lock_but_a_former_holder_with_the_file_open_does()
    {
        InFolder(path =>
        {
            Process child;
            using (Open(path))
            {
                child = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", "read _; exec 3<folder.lock; echo opened; read _"])
                {
                    WorkingDirectory = path,
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                })!;
            }

            using (child)
            using (child.StandardInput)
            {
                Open(path).Dispose();

                child.StandardInput.WriteLine();
                Assert.Equal("opened", child.StandardOutput.ReadLine());
                File.WriteAllText(Path.Combine(path, "folder.process"), child.Id.ToString(CultureInfo.InvariantCulture));
                Assert.Equal(StorageFaultKind.InUse, Assert.Throws<StorageException>(() => Open(path)).Kind);
            }
        });
    }

    /// <summary>A container draws the same small ids at each start, and Linux shows a thread's open files as if it were a process.</summary>
    [LinuxFact]
    public void A_folder_opens_although_its_last_holder_had_the_id_of_one_of_our_threads() => InFolder(path =>
    {
        Open(path).Dispose();
        string thread = Path.GetFileName(new DirectoryInfo("/proc/thread-self").LinkTarget)!;
        Assert.NotEqual($"{Environment.ProcessId}", thread);
        File.WriteAllText(Path.Combine(path, "folder.process"), thread);

        Open(path).Dispose();

        Assert.Equal($"{Environment.ProcessId}", File.ReadAllText(Path.Combine(path, "folder.process")));
    });

    private static DataFolder Open(string path) => DataFolder.Open(path, "bank", new NodeId(1));

    private static void InFolder(Action<string> test)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-lock-");
        try
        {
            test(folder.FullName);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
