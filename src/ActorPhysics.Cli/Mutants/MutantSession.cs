using System.Globalization;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Mutants;

/// <summary>Runs mutants from a terminal.</summary>
internal static class MutantSession
{
    private const string Indent = "     ";

    /// <returns>Done when every mutant was killed within its budget each time and diagnosed correctly.</returns>
    public static async Task<int> RunAsync(MutantPlan plan, HuntSeeds hunt, TextWriter output, CancellationToken cancellation)
    {
        if (Checkout.Around(AppContext.BaseDirectory) is not { } checkout)
        {
            throw MutantCommands.NoCheckout();
        }

        IReadOnlyList<Mutant> mutants = [.. checkout.Mutants().Where(mutant => plan.Includes(mutant.Name))];
        if (plan.Only?.Except(mutants.Select(mutant => mutant.Name)).FirstOrDefault() is { } unknown)
        {
            throw new ArgumentException($"there is no mutant '{unknown}' in tests/mutants");
        }

        if (mutants.Count == 0)
        {
            throw new ArgumentException($"there is no mutant '{plan.Name}' in tests/mutants");
        }

        MutantNotes? notes = plan.Notes is { } file ? new MutantNotes(file, MutantNotes.ProgramIn(AppContext.BaseDirectory), plan.BaseSeeds, plan.MostSeeds) : null;
        Dictionary<string, MutantReport> known = notes?.Read(mutants) ?? [];
        if (known.Count > 0)
        {
            string skipped = $"{known.Count} of {mutants.Count} are already in {plan.Notes}";
            await output.WriteLineAsync(skipped, CancellationToken.None);
        }

        RememberedKills? kills = plan.Remembers ? new RememberedKills(checkout.PathOf(RememberedKills.FileName)) : null;

        void Done(MutantReport report)
        {
            notes?.Add(report);
            kills?.Add(report);
            Print(report, output, detailed: !plan.IsComplete);
        }

        var run = new MutantRun(checkout, hunt, plan, kills);
        foreach (MutantReport report in await run.RunAsync([.. mutants.Where(mutant => !known.ContainsKey(mutant.Name))], Done, cancellation))
        {
            known.Add(report.Mutant.Name, report);
        }

        IReadOnlyList<MutantReport> reports = [.. mutants.Select(mutant => known[mutant.Name])];
        if (plan.IsComplete)
        {
            await output.WriteLineAsync(
                MutantTable.Markdown(reports, plan.BaseSeeds, plan.MostSeeds),
                CancellationToken.None);
        }

        int passed = reports.Count(report => report.Passes);
        string summary = $"{passed} of {reports.Count} mutants killed each time and diagnosed correctly";
        await output.WriteLineAsync(summary, CancellationToken.None);
        return passed == reports.Count ? ExitCodes.Done : ExitCodes.Failed;
    }

    private static void Print(MutantReport report, TextWriter output, bool detailed)
    {
        output.WriteLine(MutantTable.Line(report));
        foreach (Hunt hunt in report.Hunts)
        {
            if (hunt.Problem is { } problem)
            {
                PrintDetail(problem);
            }
            else if (detailed && hunt.Kill is { } kill)
            {
                PrintDetail(report.Mutant.KilledBy is null
                    ? string.Create(CultureInfo.InvariantCulture, $"seed {kill.Seed}: {kill.Named?.ToString() ?? "none"}: {kill.Evidence}")
                    : kill.Evidence);
            }
        }

        // Every line is indented, so that no script takes one for a verdict.
        void PrintDetail(string text) => output.WriteLine(Indent + text.ReplaceLineEndings(output.NewLine + Indent));
    }
}
