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

    private readonly Option<string[]> _only = new("--only-mutants")
    {
        Description = "Test only the mutants with exactly these names.",
        Arity = ArgumentArity.OneOrMore,
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<bool> _remember = new("--remember")
    {
        Description = "First try the seed or test that last killed a mutant, then search from one starting seed. Updates tests/mutants/kills.txt.",
    };

    public void AddTo(Command command)
    {
        foreach (Option option in new Option[] { _all, _one, _only, _baseSeeds, _budget, _notes, _remember })
        {
            command.Options.Add(option);
        }
    }

    /// <summary>What was asked for; null when the command line is not about mutants.</summary>
    /// <param name="threads">How many mutants at once.</param>
    public MutantPlan? PlanOf(ParseResult parsed, int threads)
    {
        RefuseTogether(parsed, _only, _one);
        RefuseTogether(parsed, _remember, _baseSeeds);
        RefuseTogether(parsed, _remember, _notes);
        string? name = parsed.GetValue(_one);
        string[]? only = IsGiven(parsed, _only) ? parsed.GetValue(_only) : null;
        bool remembers = parsed.GetValue(_remember);
        if (name is null && only is null && !parsed.GetValue(_all))
        {
            return remembers ? throw new ArgumentException("--remember needs --mutants, --mutant or --only-mutants") : null;
        }

        return new MutantPlan(name, remembers ? 1 : parsed.GetValue(_baseSeeds), parsed.GetValue(_budget), threads, parsed.GetValue(_notes))
        {
            Only = only,
            Remembers = remembers,
        };
    }

    private static bool IsGiven(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };

    private static void RefuseTogether(ParseResult parsed, Option one, Option other)
    {
        if (IsGiven(parsed, one) && IsGiven(parsed, other))
        {
            throw new ArgumentException($"{one.Name} cannot be combined with {other.Name}");
        }
    }
}
