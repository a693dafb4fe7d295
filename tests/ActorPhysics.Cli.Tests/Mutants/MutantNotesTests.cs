using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Cli.Mutants;

namespace ActorPhysics.Cli.Tests.Mutants;

public sealed class MutantNotesTests : IDisposable
{
    private static readonly Mutant Bug = new("bug", "somewhere", FailureClass.SplitBrain, null, 100, "", null, "about", [new Hunk("f", "x", "y", 1)]);
    private static readonly Mutant Other = Bug with { Name = "other", Hunks = [new Hunk("f", "x", "z", 1)] };
    private static readonly Hunt[] Hunts =
    [
        new(3, TimeSpan.FromSeconds(4.5), new Kill(3, FailureClass.SplitBrain, "two leaders")),
        new(100, TimeSpan.FromMinutes(9), Kill: null),
    ];

    private readonly string _file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());

    [Fact]
    public void What_was_found_is_known_to_the_next_run()
    {
        Notes().Add(new MutantReport(Bug, Hunts));
        KeyValuePair<string, MutantReport> known = Assert.Single(Notes().Read([Bug, Other]));
        Assert.Equal(Bug.Name, known.Key);
        Assert.Equal(Hunts, known.Value.Hunts);
    }

    [Fact]
    public void Nothing_is_known_of_another_program_mutant_or_question()
    {
        Notes().Add(new MutantReport(Bug, Hunts));
        Assert.Empty(Notes(program: "later").Read([Bug]));
        Assert.Empty(Notes(mostSeeds: 20).Read([Bug]));
        Assert.Empty(Notes().Read([Bug with { Hunks = Other.Hunks }]));
        Assert.Empty(Notes().Read([Bug with { BudgetSeeds = 200 }]));
    }

    [Fact]
    public void A_line_that_was_cut_off_is_hunted_again()
    {
        Notes().Add(new MutantReport(Bug, Hunts));
        Notes().Add(new MutantReport(Other, Hunts));
        string text = File.ReadAllText(_file);
        File.WriteAllText(_file, text[..^20]);
        Assert.Equal(["bug"], Notes().Read([Bug, Other]).Keys);

        Notes().Add(new MutantReport(Other, Hunts));
        Assert.Equal(["bug", "other"], Notes().Read([Bug, Other]).Keys);
    }

    public void Dispose() => File.Delete(_file);

    private MutantNotes Notes(string program = "this", int? mostSeeds = null) => new(_file, program, baseSeeds: 2, mostSeeds);
}
