using ActorPhysics.Compatibility.Tests.Killed;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>
/// Replicas replay a log from different snapshots, so every build must get the same bytes from a released log.
/// </summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReleasedReplayTests
{
    public static TheoryData<string> DataSets => [.. ReplayHashes.SetsIn(Release.Root)];

    /// <summary>The logs of 0.1.0 name neither their machine nor their founders, so only a node can replay them.</summary>
    public static TheoryData<string> ReleasesThatNameMachines => [.. Release.Since("0.2.0")];

    [Theory]
    [MemberData(nameof(DataSets))]
    public void An_archived_log_gives_the_states_that_the_latest_release_gets_from_it(string set)
    {
        string[] released =
        [
            .. File.ReadLines(Release.PathOf(Release.Latest, ReplayHashes.FileName))
                .Where(line => line.StartsWith($"{set} ", StringComparison.Ordinal)),
        ];

        Assert.NotEmpty(released);
        Assert.Equal(released, ReplayHashes.Of(Release.Root, set));
    }

    [Theory]
    [MemberData(nameof(ReleasesThatNameMachines))]
    public void The_logs_in_the_data_folders_give_the_recorded_states(string version)
    {
        string[] sets = Directory.GetFiles(Path.Combine(Release.Root, version), "*.zip");
        string[] replayed = [.. sets.Order(StringComparer.Ordinal).SelectMany(FolderHashes.Of)];

        // This is the file to commit for a new release.
        File.WriteAllLines(Path.Combine(AppContext.BaseDirectory, $"{version}-{FolderHashes.FileName}"), replayed);
        Assert.NotEmpty(replayed);
        Assert.Equal(File.ReadAllLines(Release.PathOf(version, FolderHashes.FileName)), replayed);
    }
}
