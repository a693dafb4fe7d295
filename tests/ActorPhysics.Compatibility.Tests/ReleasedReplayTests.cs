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
}
