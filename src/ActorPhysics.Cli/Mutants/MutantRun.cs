using System.Collections.Concurrent;

namespace ActorPhysics.Cli.Mutants;

/// <summary>Lets the simulator look for a mutant's bug: seeds from <paramref name="firstSeed"/> on, at most <paramref name="budgetSeeds"/>, until one shows a violation.</summary>
/// <param name="build">Null for this program, without a mutation.</param>
internal delegate Task<Hunt> HuntSeeds(TestBuild? build, string? swarm, ulong firstSeed, int budgetSeeds, CancellationToken cancellation);

/// <summary>Builds mutants and has each hunted from several base seeds; those that live where no simulation reaches are given to their tests.</summary>
internal sealed class MutantRun(Checkout checkout, HuntSeeds hunt, MutantPlan plan, RememberedKills? kills)
{
    // Far enough apart that no two base seeds share a seed.
    private const ulong BaseSeedDistance = 1_000_000;

    // Runs without a mutation, which the mutants share.
    private readonly ConcurrentDictionary<(string? Swarm, ulong Seed), Lazy<Task<Hunt>>> _seedControls = new();
    private readonly ConcurrentDictionary<TestSelection, Lazy<Task<TestResults>>> _testControls = new();

    /// <param name="done">Called after each mutant, in the order of completion, from one thread at a time.</param>
    /// <returns>One report per mutant, in the order given.</returns>
    /// <exception cref="MutantException">Tests that a mutant needs were never built; said before anything is hunted.</exception>
    public async Task<IReadOnlyList<MutantReport>> RunAsync(IReadOnlyList<Mutant> mutants, Action<MutantReport> done, CancellationToken cancellation)
    {
        foreach (TestSelection tests in mutants.Select(mutant => mutant.KilledBy).OfType<TestSelection>())
        {
            OutputOf(tests.Project);
        }

        var reports = new MutantReport?[mutants.Count];
        var options = new ParallelOptions { MaxDegreeOfParallelism = plan.Threads, CancellationToken = cancellation };
        await Parallel.ForAsync(0, mutants.Count, options, async (i, token) =>
        {
            MutantReport report = await RunAsync(mutants[i], token);
            lock (reports)
            {
                reports[i] = report;
                done(report);
            }
        });
        return [.. reports.Select(report => report!)];
    }

    private async Task<MutantReport> RunAsync(Mutant mutant, CancellationToken cancellation)
    {
        try
        {
            return mutant.KilledBy is { } tests
                ? new MutantReport(mutant, [await TestAsync(mutant, tests, cancellation)])
                : new MutantReport(mutant, await SimulateAsync(mutant, cancellation));
        }
        catch (MutantException failure)
        {
            return new MutantReport(mutant, [Hunt.Inconclusive(failure.Message)]);
        }
    }

    private async Task<IReadOnlyList<Hunt>> SimulateAsync(Mutant mutant, CancellationToken cancellation)
    {
        using TestBuild build = await TestBuild.CreateAsync(checkout, mutant, AppContext.BaseDirectory, cancellation);
        var trial = new SeedTrial(
            mutant,
            (first, count) => hunt(build, mutant.Swarm, first, count, cancellation),
            seed => _seedControls.GetOrAdd((mutant.Swarm, seed), new Lazy<Task<Hunt>>(() => ControlAsync(seed))).Value);
        int budget = Math.Min(mutant.BudgetSeeds, plan.MostSeeds ?? int.MaxValue);
        var hunts = new List<Hunt>(plan.BaseSeeds);
        for (ulong i = 0; i < (ulong)plan.BaseSeeds; i++)
        {
            hunts.Add(await trial.RunAsync((i * BaseSeedDistance) + 1, budget, kills?.SeedOf(mutant)));
        }

        return hunts;

        Task<Hunt> ControlAsync(ulong seed) => hunt(build: null, mutant.Swarm, seed, 1, cancellation);
    }

    private async Task<Hunt> TestAsync(Mutant mutant, TestSelection killedBy, CancellationToken cancellation)
    {
        string program = OutputOf(killedBy.Project);
        using TestBuild build = await TestBuild.CreateAsync(checkout, mutant, program, cancellation);
        var trial = new TestTrial(
            mutant,
            tests => TestProcess.RunAsync(build, tests, cancellation),
            tests => _testControls.GetOrAdd(tests, new Lazy<Task<TestResults>>(() => ControlAsync(tests))).Value);
        return await trial.RunAsync(killedBy, kills?.TestOf(mutant));

        // The control runs in a copy too, because a test may fail only for being outside the checkout.
        async Task<TestResults> ControlAsync(TestSelection tests)
        {
            using TestBuild plain = await TestBuild.CreateAsync(checkout, mutant with { Hunks = [] }, program, cancellation);
            return await TestProcess.RunAsync(plain, tests, cancellation);
        }
    }

    /// <summary>Where a test project was built to: beside this command's own configuration if it was built so, else wherever it was built last.</summary>
    private string OutputOf(string project)
    {
        string binaries = checkout.PathOf($"tests/{project}/bin");
        return Directory.Exists(binaries) && Directory.EnumerateFiles(binaries, project + ".dll", SearchOption.AllDirectories)
            .OrderByDescending(File.GetLastWriteTimeUtc).FirstOrDefault() is { } built
            ? Path.GetDirectoryName(built)!
            : throw new MutantException($"{project} was never built: 'dotnet build ActorPhysics.sln' does it");
    }
}
