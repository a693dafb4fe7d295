using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Compatibility.Tests.Scenario;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>The gate opens these data sets as the first and the latest release wrote them. Here are the releases in between.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class IntermediateReleaseTests : IDisposable
{
    private readonly ReleasedDataTests _data = new();
    private readonly ReleasedFeatureTests _features = new();

    public static IEnumerable<object[]> DataSets => Release.Intermediate("0.1.0", DataSet.All.Select(set => set.Name));

    public static IEnumerable<object[]> Stores => Release.Intermediate("0.2.0", FeatureSet.Stores);

    public static IEnumerable<object[]> Hosts => Release.Intermediate("0.2.0", ["write-ahead", "akka"]);

    [Theory]
    [MemberData(nameof(DataSets))]
    public Task A_cluster_keeps_its_state_sessions_and_owed_effects_and_takes_new_writes(string version, string name) =>
        _data.A_cluster_keeps_its_state_sessions_and_owed_effects_and_takes_new_writes(version, name);

    [Theory]
    [MemberData(nameof(Stores))]
    public Task Every_kind_of_space_keeps_its_contents_and_takes_new_writes(string version, string name) =>
        _features.Every_kind_of_space_keeps_its_contents_and_takes_new_writes(version, name);

    [Theory]
    [MemberData(nameof(Stores))]
    public Task A_Byzantine_group_keeps_its_contents_and_takes_new_writes(string version, string name) =>
        _features.A_Byzantine_group_keeps_its_contents_and_takes_new_writes(version, name);

    [Theory]
    [MemberData(nameof(Hosts))]
    public Task A_backup_restores_every_kind_of_space_in_either_host(string version, string name) =>
        _features.A_backup_restores_every_kind_of_space_in_either_host(version, name);

    public void Dispose()
    {
        _data.Dispose();
        _features.Dispose();
    }
}
