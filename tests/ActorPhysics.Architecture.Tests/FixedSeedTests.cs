namespace ActorPhysics.Architecture.Tests;

/// <summary>A test draws the same inputs in every run. Fresh seeds are the job of .ci/soak.</summary>
public sealed class FixedSeedTests
{
    private static readonly string[] Unseeded = ["Random.Shared", "new Random()", "Config.Quick", "Config.Default", "Config.Verbose", "QuickCheck", "VerboseCheck", "\"--minutes\""];

    // LocalCluster draws only free ports, and DurationOptionTests only parses. The other two have these words in the source of faulty machines.
    private static readonly string[] Exempt = ["FixedSeedTests.cs", "LocalCluster.cs", "DurationOptionTests.cs", "DeterminismTests.cs", "MistakeTests.cs"];

    [Fact]
    public void No_test_draws_from_an_unseeded_generator() => Assert.Empty(
        from project in Directory.GetDirectories(Repository.Folder("tests"), "*.Tests")
        from file in Repository.Sources(project)
        where !Exempt.Contains(Path.GetFileName(file))
        let text = File.ReadAllText(file)
        from call in Unseeded
        where text.Contains(call, StringComparison.Ordinal)
        select $"{Path.GetFileName(file)}: {call}");
}
