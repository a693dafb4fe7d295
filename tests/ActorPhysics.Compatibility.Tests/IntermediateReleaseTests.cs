using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Compatibility.Tests.Scenario;
using ActorPhysics.Compatibility.Tests.Work;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>The gate opens the data sets of the first and the latest release. Here are those of the releases in between.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class IntermediateReleaseTests : IDisposable
{
    private readonly ReleasedDataTests _data = new();
    private readonly ReleasedFeatureTests _features = new();
    private readonly ReleasedEntityTests _entities = new();
    private readonly ReleasedServiceTests _services = new();
    private readonly ReleasedWorkTests _work = new();

    public static IEnumerable<object[]> DataSets => Release.BeforeLatest("0.2.0", DataSet.All.Select(set => set.Name));

    public static IEnumerable<object[]> Stores => Release.BeforeLatest("0.2.0", FeatureSet.Stores);

    public static IEnumerable<object[]> Hosts => Release.BeforeLatest("0.2.0", ["write-ahead", "akka"]);

    public static IEnumerable<object[]> EntityStores => Release.BeforeLatest("0.3.0", EntityContents.Stores);

    public static TheoryData<string> Services => [.. Release.Since("0.4.0")[..^1]];

    public static IEnumerable<object[]> Work => Release.BeforeLatest("0.5.0", WorkContents.Hosts);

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

    [Theory]
    [MemberData(nameof(EntityStores))]
    public Task Entities_keep_their_states_indexes_receipts_and_owed_work(string version, string name) =>
        _entities.Entities_keep_their_states_indexes_receipts_and_owed_work(version, name);

    [Theory]
    [MemberData(nameof(EntityStores))]
    public Task A_backup_restores_all_of_that_in_either_host(string version, string name) =>
        _entities.A_backup_restores_all_of_that_in_either_host(version, name);

    [Theory]
    [MemberData(nameof(Services))]
    public Task The_templates_node_keeps_its_contents_and_its_followers_and_continues_its_archive(string version) =>
        _services.The_templates_node_keeps_its_contents_and_its_followers_and_continues_its_archive(version);

    [Theory]
    [MemberData(nameof(Services))]
    public Task A_standalone_node_keeps_its_contents_and_its_followers(string version) =>
        _services.A_standalone_node_keeps_its_contents_and_its_followers(version);

    [Theory]
    [MemberData(nameof(Services))]
    public Task An_archive_restores_its_last_point_and_an_earlier_time(string version) =>
        _services.An_archive_restores_its_last_point_and_an_earlier_time(version);

    [Theory]
    [MemberData(nameof(Work))]
    public Task A_node_finishes_the_processes_the_job_the_schedule_and_the_split(string version, string host) =>
        _work.A_node_finishes_the_processes_the_job_the_schedule_and_the_split(version, host);

    [Theory]
    [MemberData(nameof(Work))]
    public Task An_encrypted_archive_with_a_differential_base_restores_all_of_that(string version, string host) =>
        _work.An_encrypted_archive_with_a_differential_base_restores_all_of_that(version, host);

    public void Dispose()
    {
        _data.Dispose();
        _features.Dispose();
        _entities.Dispose();
        _services.Dispose();
        _work.Dispose();
    }
}
