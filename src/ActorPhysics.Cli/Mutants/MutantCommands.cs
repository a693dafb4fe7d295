namespace ActorPhysics.Cli.Mutants;

/// <summary>The commands that compile mutants. They need the sources around the program, so the tool package leaves the compiler out.</summary>
internal static class MutantCommands
{
#if WITH_MUTANTS
    public static Task<int> SimulateAsync(MutantPlan plan, bool diagnoses, TextWriter output, CancellationToken cancellation) =>
        MutantSession.RunAsync(plan, diagnoses ? SimulateProcess.DiagnoseAsync : SimulateProcess.HuntAsync, output, cancellation);

    public static Task<int> ExploreAsync(string name, IEnumerable<string> arguments, TextWriter output, CancellationToken cancellation) =>
        ExploreProcess.RunAsync(name, arguments, output, cancellation);
#else
    public static Task<int> SimulateAsync(MutantPlan plan, bool diagnoses, TextWriter output, CancellationToken cancellation) => throw NoCheckout();

    public static Task<int> ExploreAsync(string name, IEnumerable<string> arguments, TextWriter output, CancellationToken cancellation) => throw NoCheckout();
#endif

    public static ArgumentException NoCheckout() =>
        new("mutants are compiled from source: run this command from a checkout of the repository, with 'dotnet run --project src/ActorPhysics.Cli'");
}
