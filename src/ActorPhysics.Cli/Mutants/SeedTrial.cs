using System.Globalization;

namespace ActorPhysics.Cli.Mutants;

/// <summary>Decides whether the simulator kills a mutant: a seed must fail with the mutation, and be clean without it.</summary>
/// <param name="mutated">Runs a number of seeds from a first one with the mutation, until one fails.</param>
/// <param name="control">Runs one seed without the mutation.</param>
internal sealed class SeedTrial(Mutant mutant, Func<ulong, int, Task<Hunt>> mutated, Func<ulong, Task<Hunt>> control)
{
    /// <param name="remembered">Tried first if the search would reach it, so that its kill still proves a kill within the budget.</param>
    public async Task<Hunt> RunAsync(ulong firstSeed, int budgetSeeds, ulong? remembered)
    {
        if (remembered is { } seed && seed >= firstSeed && seed < firstSeed + (ulong)budgetSeeds)
        {
            Hunt replay = await SearchAsync(seed, 1);
            if (replay.Kill?.Named is { } named && mutant.Admits(named))
            {
                return replay;
            }
        }

        return await SearchAsync(firstSeed, budgetSeeds);
    }

    private async Task<Hunt> SearchAsync(ulong firstSeed, int budgetSeeds)
    {
        Hunt hunt = await mutated(firstSeed, budgetSeeds);
        if (hunt.Kill is not { } kill || (await control(kill.Seed)).Kill is not { } failure)
        {
            return hunt;
        }

        string problem = string.Create(CultureInfo.InvariantCulture, $"seed {kill.Seed} fails without the mutation too: {failure.Evidence}");
        return hunt with { Kill = null, Problem = problem };
    }
}
