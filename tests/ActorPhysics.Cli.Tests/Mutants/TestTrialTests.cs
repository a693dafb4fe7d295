using System.Xml.Linq;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Cli.Mutants;
using ActorPhysics.Testing;

namespace ActorPhysics.Cli.Tests.Mutants;

/// <summary>A run is written as its cases, such as <c>a=Passed b=Failed</c>, and ends with <c>crash</c> if its process did.</summary>
public sealed class TestTrialTests
{
    private static readonly TestSelection Selection = new("ActorPhysics.Cli.Tests", "x|y");
    private static readonly Mutant Bug = new("bug", "somewhere", FailureClass.SplitBrain, null, 1, "", Selection, "about", []);

    [Theory]
    [InlineData("a=Failed", "a=Passed", "C.a")]
    [InlineData("a=Passed a=Failed", "a=Passed a=Passed", "C.a")]
    [InlineData("a=Failed b=Failed", "a=Failed b=Passed", "C.b")]
    [InlineData("a=Passed crash", "a=Passed b=Passed", null)]
    public async Task A_failure_that_needs_the_mutation_kills(string with, string without, string? test)
    {
        Hunt hunt = await new TestTrial(Bug, _ => RunAsync(with), _ => RunAsync(without)).RunAsync(Selection, remembered: null);
        Assert.NotNull(hunt.Kill);
        Assert.Equal(test, hunt.Kill.Test);
    }

    [Theory]
    [InlineData("a=Passed", "a=Passed")]
    [InlineData("a=Failed", "a=Failed")]
    [InlineData("a=Failed b=Passed", "a=Failed b=Passed")]
    [InlineData("a=Failed a=Passed", "a=Failed a=Passed")]
    [InlineData("a=Failed b=Passed", "a=NotExecuted b=Passed")]
    [InlineData("a=Failed", "")]
    [InlineData("a=NotExecuted", "a=Passed")]
    [InlineData("crash", "a=Passed")]
    [InlineData("a=Passed crash", "a=Passed crash")]
    [InlineData("a=Failed=System.MissingMethodException", "a=Passed")]
    public async Task No_other_outcome_kills(string with, string without) =>
        Assert.Null((await new TestTrial(Bug, _ => RunAsync(with), _ => RunAsync(without)).RunAsync(Selection, remembered: null)).Kill);

    [Theory]
    [InlineData("b=Failed", "C.b")]
    [InlineData("b=Passed", "C.a")]
    [InlineData("", "C.a")]
    public async Task The_remembered_test_runs_alone_before_the_whole_selection(string alone, string killer)
    {
        var runs = new Dictionary<string, string> { ["(x|y)&FullyQualifiedName=C.b"] = alone, ["x|y"] = "a=Failed" };
        var trial = new TestTrial(Bug, tests => RunAsync(runs[tests.Filter]), _ => RunAsync("a=Passed b=Passed"));
        Assert.Equal(killer, (await trial.RunAsync(Selection, "C.b")).Kill?.Test);
    }

    [Theory]
    [InlineData(nameof(MutantFilesTests.Every_mutant_applies_exactly_once_per_hunk), "do not pass without the mutation")]
    [InlineData("No_test_has_this_name", "did not run")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_real_test_that_needs_the_checkout_or_does_not_exist_kills_nothing(string test, string problem)
    {
        Mutant harmless = Bug with { KilledBy = Selection with { Filter = $"FullyQualifiedName~{test}" } };
        var plan = new MutantPlan(Name: null, BaseSeeds: 1, MostSeeds: null, Threads: 1);
        var run = new MutantRun(Checkout.Around(AppContext.BaseDirectory)!, SimulateProcess.HuntAsync, plan, kills: null);

        MutantReport report = Assert.Single(await run.RunAsync([harmless], _ => { }, CancellationToken.None));

        Assert.False(report.Passes);
        Assert.Contains(problem, Assert.Single(report.Hunts).Problem, StringComparison.Ordinal);
    }

    private static Task<TestResults> RunAsync(string run)
    {
        string[] words = run.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        IEnumerable<string> cases = words.Where(word => word != "crash").Select(word => word.Split('=')).Select(parts => $"""
            <UnitTest id="{parts[0]}"><TestMethod className="C" name="{parts[0]}" /></UnitTest>
            <UnitTestResult testId="{parts[0]}" outcome="{parts[1]}"><Message>{parts.ElementAtOrDefault(2)}</Message></UnitTestResult>
            """);
        string report = $"""<TestRun xmlns="http://microsoft.com/schemas/VisualStudio/TeamTest/2010">{string.Concat(cases)}</TestRun>""";
        bool fails = words.Contains("crash") || run.Contains("Failed", StringComparison.Ordinal);
        return Task.FromResult(TestResults.Read(new ChildOutcome(fails ? 1 : 0, "", ""), XDocument.Parse(report)));
    }
}
