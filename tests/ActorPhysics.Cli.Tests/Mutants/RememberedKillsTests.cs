using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Cli.Mutants;

namespace ActorPhysics.Cli.Tests.Mutants;

public sealed class RememberedKillsTests : IDisposable
{
    private static readonly Mutant Simulated = new("simulated", "somewhere", FailureClass.SplitBrain, null, 100, "", null, "about", []);
    private static readonly Mutant Tested = Simulated with { Name = "tested", KilledBy = new TestSelection("project", "filter") };

    private readonly string _file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());

    [Fact]
    public void The_next_run_knows_the_last_kill_of_each_mutant()
    {
        Add(Tested, new Kill(0, Tested.Class, "") { Test = "C.a" });
        Add(Simulated, new Kill(7, Simulated.Class, ""));
        Add(Simulated, new Kill(9, Simulated.Class, ""));

        Assert.Equal("simulated 9\ntested C.a\n", File.ReadAllText(_file));
        Assert.Equal(9UL, new RememberedKills(_file).SeedOf(Simulated));
        Assert.Equal("C.a", new RememberedKills(_file).TestOf(Tested));
    }

    [Fact]
    public void A_seed_that_shows_another_class_is_not_remembered()
    {
        Add(Simulated, new Kill(7, FailureClass.TrimCliff, ""));
        Assert.Null(new RememberedKills(_file).SeedOf(Simulated));
    }

    [Theory]
    [InlineData("--remember --mutant none-such --base-seeds 10", "cannot be combined with --base-seeds")]
    [InlineData("--remember --mutant none-such --notes notes.txt", "cannot be combined with --notes")]
    [InlineData("--remember --mutant none-such --diagnose", "--diagnose cannot be combined")]
    [InlineData("--remember --seed 1", "--remember needs")]
    [InlineData("--remember --only-mutants vote-forgotten vote", "no mutant 'vote'")]
    public async Task A_question_that_remembered_kills_cannot_answer_is_refused(string flags, string complaint)
    {
        CliResult result = await Cli.RunAsync(["simulate", .. flags.Split(' ')]);
        Assert.True(result.ExitCode == 2, result.ToString());
        Assert.Contains(complaint, result.Errors, StringComparison.Ordinal);
    }

    public void Dispose() => File.Delete(_file);

    private void Add(Mutant mutant, Kill kill) => new RememberedKills(_file).Add(new MutantReport(mutant, [new Hunt(1, TimeSpan.Zero, kill)]));
}
