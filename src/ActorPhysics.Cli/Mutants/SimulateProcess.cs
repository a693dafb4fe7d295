using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Cli.Commands;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Mutants;

/// <summary>Runs the <c>simulate</c> command of a test build in a process of its own and reads its report.</summary>
internal static class SimulateProcess
{
    /// <summary>The assembly of this command.</summary>
    public const string Command = "actorphysics.dll";

    // A seed takes a fraction of a second; one that takes this long hangs.
    private static readonly TimeSpan PatiencePerSeed = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LeastPatience = TimeSpan.FromMinutes(1);

    /// <summary>As a <see cref="HuntSeeds"/>.</summary>
    /// <exception cref="MutantException">The command refused its arguments or printed no report, and did not die of the mutant either.</exception>
    public static Task<Hunt> HuntAsync(TestBuild? build, string? swarm, ulong firstSeed, int budgetSeeds, CancellationToken cancellation) =>
        RunAsync(build, swarm, firstSeed, budgetSeeds, [], cancellation);

    /// <summary>As <see cref="HuntAsync"/>, with the rules of <c>diagnose</c> in place of the monitors.</summary>
    public static Task<Hunt> DiagnoseAsync(TestBuild? build, string? swarm, ulong firstSeed, int budgetSeeds, CancellationToken cancellation) =>
        RunAsync(build, swarm, firstSeed, budgetSeeds, ["--diagnose"], cancellation);

    private static async Task<Hunt> RunAsync(
        TestBuild? build, string? swarm, ulong firstSeed, int budgetSeeds, string[] options, CancellationToken cancellation)
    {
        string seeds = string.Create(CultureInfo.InvariantCulture, $"{firstSeed}..{firstSeed + (ulong)budgetSeeds - 1}");
        TimeSpan patience = PatiencePerSeed * budgetSeeds > LeastPatience ? PatiencePerSeed * budgetSeeds : LeastPatience;
        IEnumerable<string> modes = swarm?.Split(' ').Select(mode => $"--{mode}") ?? [];
        string[] arguments = [.. modes, "--seeds", seeds, "--threads", "1", "--json", .. options];
        ChildOutcome outcome = build is null
            ? await RunHereAsync(arguments, patience, cancellation)
            : await ChildProcess.RunAsync(build.PathOf(Command), ["simulate", .. arguments], patience, cancellation);
        if (outcome.ExitCode is not (ExitCodes.Done or ExitCodes.Failed))
        {
            return outcome.ExitCode == ExitCodes.Usage
                ? throw new MutantException(outcome.Errors.Trim())
                : new Hunt(budgetSeeds, TimeSpan.Zero, new Kill(firstSeed, Named: null, $"the process ended with {outcome.ExitCode}: {outcome.Errors.Trim()}"));
        }

        return Read(outcome.Output) ?? throw new MutantException($"the simulator printed no report: {outcome.Output.Trim()} {outcome.Errors.Trim()}");
    }

    /// <summary>A new process spends most of one seed's time in the JIT, and only a mutant needs the isolation.</summary>
    private static async Task<ChildOutcome> RunHereAsync(string[] arguments, TimeSpan patience, CancellationToken cancellation)
    {
        var report = new StringWriter(CultureInfo.InvariantCulture);
        var invocation = new InvocationConfiguration { ProcessTerminationTimeout = null };
        Task<int> run = Task.Run(() => SimulateCommand.Create(report).Parse(arguments).InvokeAsync(invocation, cancellation), cancellation);
        try
        {
            int code = await run.WaitAsync(patience, cancellation);
            cancellation.ThrowIfCancellationRequested();
            return new ChildOutcome(code, report.ToString(), "");
        }
        catch (TimeoutException)
        {
            throw new MutantException($"'simulate {string.Join(' ', arguments)}' hangs without the mutation");
        }
    }

    /// <returns>Null when the text does not end with a report.</returns>
    public static Hunt? Read(string output)
    {
        string? last = output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).LastOrDefault(line => line.StartsWith('{'));
        if (last is null || JsonSerializer.Deserialize(last, MutantJson.Default.Report) is not { } report)
        {
            return null;
        }

        FailureClass? named = Enum.TryParse(report.Class, out FailureClass known) ? known : null;
        return new Hunt(report.SeedsTried, TimeSpan.FromSeconds(report.VirtualSeconds), report.Clean ? null : new Kill(report.Seed ?? 0, named, report.Evidence ?? ""));
    }

    /// <param name="Seed">The first that was not clean.</param>
    /// <param name="VirtualSeconds">Of all seeds tried.</param>
    internal sealed record Report(bool Clean, int SeedsTried, double VirtualSeconds, ulong? Seed, string? Class, string? Evidence);
}
