using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FilePermissionTests
{
    [UnixTheory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task No_other_user_can_read_a_file_with_the_data(Host host)
    {
        await using var cluster = new HostCluster(host, nodes: 1) { Machines = (_, machines) => machines.AddEntity<Wallet>("wallet") };
        await cluster.StartAsync();
        await cluster.EntitiesOf(1).Get<Wallet>("marked-person").AskAsync(new Add(1));
        await cluster.StopAsync(1);

        // An operator may have made this folder, so its own permissions do not count.
        DirectoryInfo volume = host == Host.Standalone ? new DirectoryInfo(cluster.DataOf(1)) : Directory.GetParent(cluster.DataOf(1))!;
        Assert.Contains(volume.EnumerateFiles("*", SearchOption.AllDirectories), HasData);
        Assert.DoesNotContain(ReadableByOthersIn(volume), HasData);
    }

    private static bool HasData(FileInfo file) => File.ReadAllBytes(file.FullName).AsSpan().IndexOf("marked-person"u8) >= 0;

    private static IEnumerable<FileInfo> ReadableByOthersIn(DirectoryInfo folder) => folder.EnumerateFileSystemInfos()
        .Where(entry => (entry.UnixFileMode & ~(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute)) != UnixFileMode.None)
        .SelectMany(entry => entry is DirectoryInfo inner ? ReadableByOthersIn(inner) : [(FileInfo)entry]);
}
