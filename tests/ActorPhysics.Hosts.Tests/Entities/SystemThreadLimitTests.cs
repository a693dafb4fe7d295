using ActorPhysics.Entities.Flows;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class SystemThreadLimitTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("actorphysics-limits-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("120", "0::/", "pids.max", "max", 120)]
    [InlineData("4096", "0::/", "pids.max", "512", 512)]
    [InlineData("unlimited", "0::/system.slice/shop.service", "system.slice/pids.max", "300", 300)]
    [InlineData("unlimited", "4:memory:/other\n8:pids:/docker/1f", "pids/docker/1f/pids.max", "200", 200)]
    [InlineData("unlimited", "8:pids:/docker/1f", "pids/pids.max", "100", 100)]
    [InlineData("unlimited", "0::/shop", "other/pids.max", "100", null)]
    public void The_lowest_limit_that_applies_counts(string ofUser, string cgroups, string file, string ofCgroup, int? expected)
    {
        Write("proc/self/limits", $"Max open files   64   64   files\nMax processes   {ofUser}   unlimited   processes ");
        Write("proc/self/cgroup", cgroups);
        Write($"sys/fs/cgroup/{file}", ofCgroup);

        Assert.Equal(expected, SystemThreadLimit.Read(_root));
    }

    [Fact]
    public void A_system_without_these_files_has_no_limit() => Assert.Null(SystemThreadLimit.Read(_root));

    private void Write(string name, string text)
    {
        var file = new FileInfo(Path.Combine(_root, name));
        file.Directory!.Create();
        File.WriteAllText(file.FullName, text + "\n");
    }
}
