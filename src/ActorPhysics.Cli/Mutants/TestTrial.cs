namespace ActorPhysics.Cli.Mutants;

/// <summary>Decides whether tests kill a mutant: one must fail with the mutation, and pass in the same selection without it.</summary>
/// <param name="mutated">Runs tests with the mutation.</param>
/// <param name="control">Runs tests without it.</param>
internal sealed class TestTrial(Mutant mutant, Func<TestSelection, Task<TestResults>> mutated, Func<TestSelection, Task<TestResults>> control)
{
    /// <param name="remembered">The full name of a test method that is tried first, if it is among <paramref name="tests"/>.</param>
    public async Task<Hunt> RunAsync(TestSelection tests, string? remembered)
    {
        if (remembered is not null)
        {
            Hunt replay = await JudgeAsync(tests with { Filter = $"({tests.Filter})&FullyQualifiedName={remembered}" });
            if (replay.Kill is not null)
            {
                return replay;
            }
        }

        return await JudgeAsync(tests);
    }

    private async Task<Hunt> JudgeAsync(TestSelection tests)
    {
        TestResults with = await mutated(tests);
        if (with.LinkError is { } error)
        {
            return Hunt.Inconclusive($"the mutated assembly does not fit the others: {error}");
        }

        if (with.Passed.Count == 0 && with.Failed.Count == 0)
        {
            return Hunt.Inconclusive($"the tests '{tests.Filter}' of {tests.Project} did not run: {with.Log}");
        }

        if (with.Succeeded)
        {
            return new Hunt(0, TimeSpan.Zero, Kill: null);
        }

        TestResults without = await control(tests);
        if (without.Passed.FirstOrDefault(with.Failed.Contains) is { } test)
        {
            return Killed($"{test} fails", test);
        }

        // A mutant may crash the process of the tests, and then no single test fails.
        if (with.Failed.Count == 0 && without is { Succeeded: true, Passed.Count: > 0 })
        {
            return Killed($"the tests '{tests.Filter}' of {tests.Project} crash", test: null);
        }

        return Hunt.Inconclusive($"the failing tests do not pass without the mutation either: {without.Log}");
    }

    private Hunt Killed(string evidence, string? test) => new(0, TimeSpan.Zero, new Kill(0, mutant.Class, evidence) { Test = test });
}
