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
        Assert.Contains($"run_tests \"tests/$1\" --filter \"{Name}={Full}\"", Read(".ci/full"), StringComparison.Ordinal);
    }

    [Fact]
    public void No_test_has_a_level_of_its_own_or_is_always_skipped()
    {
        IEnumerable<string> escapes =
            from project in Projects
            from file in Repository.Sources(project)
            where Path.GetFileName(file) != $"{nameof(TestLevelTests)}.cs"
            from line in File.ReadLines(file).Index()
            where Escape().IsMatch(line.Item)
            select $"{file}:{line.Index + 1}: {line.Item.Trim()}";

        string found = string.Join('\n', escapes);
        Assert.True(found.Length == 0, $"Take a level from TestLevel, and skip only for what a machine lacks, as UnixFact does:\n{found}");
    }

    [Theory]
    [InlineData("""[Trait("Level", "Gate")]""", true)]
    [InlineData("""[Trait(TestLevel.Name, "Gaet")]""", true)]
    [InlineData("""[Xunit.Fact(Skip = "later")]""", true)]
    [InlineData("""[Fact(DisplayName = "a[0]", Skip=Later)]""", true)]
    [InlineData("""[InlineData(1, Skip = "later")]""", true)]
    [InlineData("""    Skip = "later")]""", true)]
    [InlineData("[Trait(TestLevel.Name, TestLevel.Full)]", false)]
    [InlineData("""public ToolFactAttribute() => Skip = Tool is null ? "needs the tool" : null;""", false)]
    public void Every_way_to_escape_is_recognized(string line, bool escapes) => Assert.Equal(escapes, Escape().IsMatch(line));

    private static string Read(string file) => File.ReadAllText(Path.Combine(Repository.Root, file));

    [GeneratedRegex(@"Trait\(""Level""|Trait\(TestLevel\.Name, [^T]|[(,]\s*Skip\s*=[^=]|Skip\s*=\s*[@$]*""", RegexOptions.NonBacktracking)]
    private static partial Regex Escape();
}
