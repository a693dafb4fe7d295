using System.IO.Compression;
using ActorPhysics.Compatibility.Tests.Scenario;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>The released Akka.NET host founded a group with majorities and crash-recovery, whatever its settings said.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class IgnoredQuorumTests : IDisposable
{
    private const string Settings = "actorphysics.group-defaults { failure-model = crash-stop, quorum { kind = flexible, election = 3, commit = 1 } }";

    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-quorum-").FullName;

    [Theory]
    [InlineData("0.1.0")]
    [InlineData("0.2.0")]
    public async Task A_group_opens_under_settings_that_its_release_ignored(string version)
    {
        var set = new DataSet("akka", Nodes: 3);
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{set.Name}.zip"), _folder);
        await using var cluster = new AkkaCluster(set, _folder, Settings);
        await cluster.StartAsync();

        Assert.Equal(2145, await cluster.BalanceAsync("b"));
    }

    public void Dispose()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }
}
