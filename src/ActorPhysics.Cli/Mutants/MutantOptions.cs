using System.CommandLine;

namespace ActorPhysics.Cli.Mutants;

/// <summary>The part of the <c>simulate</c> command line that is about mutants.</summary>
internal sealed class MutantOptions
{
    private readonly Option<bool> _all = new("--mutants") { Description = "Build each mutant in tests/mutants, check that its bug is detected, and print a table of all." };
    private readonly Option<string?> _one = new("--mutant") { Description = "Test only the mutants whose name contains this text." };

    private readonly Option<int> _baseSeeds = new("--base-seeds")
    {
        Description = "The number of starting seeds per mutant.",
        DefaultValueFactory = _ => 10,
    };

    private readonly Option<int?> _budget = new("--budget") { Description = "The maximum number of seeds to try from each starting seed." };

    private readonly Option<string?> _notes = new("--notes")
    {
        Description = "Save results in this file, so that an interrupted run of the same build can resume.",
    };

    public void AddTo(Command command)
    {
        foreach (Option option in new Option[] { _all, _one, _baseSeeds, _budget, _notes })
        {
            command.Options.Add(option);
        }
    }

    /// <summary>What was asked for; null when the command line is not about mutants.</summary>
    /// <param name="threads">How many mutants at once.</param>
    public MutantPlan? PlanOf(ParseResult parsed, int threads)
    {
        string? name = parsed.GetValue(_one);
        return name is null && !parsed.GetValue(_all) ? null : new MutantPlan(name, parsed.GetValue(_baseSeeds), parsed.GetValue(_budget), threads, parsed.GetValue(_notes));
    }
}
