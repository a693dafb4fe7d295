using System.Text.RegularExpressions;
using ActorPhysics.Testing;

namespace ActorPhysics.Architecture.Tests;

/// <summary>A test without a level is quick, so a test can escape all three commands only in the ways that are checked here.</summary>
public sealed partial class TestLevelTests
{
    private static readonly string[] Projects = Directory.GetDirectories(Repository.Folder("tests"), "*.Tests");

    [Fact]
    public void Every_test_project_is_in_the_solution() =>
        Assert.All(Projects, project => Assert.Contains($"{Path.GetFileName(project)}.csproj", Read("ActorPhysics.sln"), StringComparison.Ordinal));

    [Fact]
    public void The_filters_of_the_three_commands_leave_no_level_out()
    {
        const string Gate = TestLevel.Gate, Full = TestLevel.Full, Name = TestLevel.Name;

        Assert.Contains($">{Name}!={Gate}&amp;{Name}!={Full}<", Read("Directory.Build.props"), StringComparison.Ordinal);
        Assert.Contains($"run_tests ActorPhysics.sln --filter \"{Name}!={Full}\"", Read(".ci/run"), StringComparison.Ordinal);
        Assert.Contains($"run_tests ActorPhysics.sln --filter \"{Name}={Full}\"", Read(".ci/full"), StringComparison.Ordinal);
    }

    [Fact]
    public void No_test_has_a_level_of_its_own_or_is_always_skipped() => Assert.Empty(
        from project in Projects
        from file in Repository.Sources(project)
        from Match match in Escape().Matches(File.ReadAllText(file))
        select $"{Path.GetFileName(file)}: {match.Value}");

    private static string Read(string file) => File.ReadAllText(Path.Combine(Repository.Root, file));

    [GeneratedRegex(@"Trait\(""Level""|Trait\(TestLevel\.Name, [^T]|\[\w*(Fact|Theory)\([^\]]*Skip = ", RegexOptions.NonBacktracking)]
    private static partial Regex Escape();
}
