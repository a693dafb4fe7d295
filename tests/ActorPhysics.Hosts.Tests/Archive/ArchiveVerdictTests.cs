using ActorPhysics.Cli.Entities;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Hosts.Tests.Archive;

public sealed class ArchiveVerdictTests
{
    [Theory]
    [InlineData("{}", 0, true, "^clean$")]
    [InlineData("""{ "remnants": ["versions"] }""", 0, false, "^not clean: .*versions")]
    [InlineData("""{ "doubts": ["denied"] }""", 0, false, "^unknown: denied")]
    [InlineData("""{ "caveats": ["soft delete"] }""", 0, true, "^clean, but .*soft delete")]
    [InlineData("""{ "oldObjects": 1 }""", 0, false, "^will be clean by")]
    [InlineData("""{ "oldObjects": 1 }""", 99, false, "^not clean: the retention should have")]
    [InlineData("""{ "oldObjects": 1, "caveats": ["versioning"] }""", 0, false, "^not clean: the retention deletes .*versioning")]
    public void An_archive_whose_bases_follow_the_erasure_is_judged_by_its_store(string findings, ulong now, bool isClean, string text)
    {
        var verdict = new ArchiveVerdict(new() { Begins = 20, KeptMs = 50 }, ArchiveFindings.Parser.ParseJson(findings), RemovedAt: 10, now);

        Assert.Equal(isClean, (bool)verdict.ToJson(hasPending: false)["clean"]!);
        Assert.Matches(text, verdict.Describe(hasPending: false));
    }
}
