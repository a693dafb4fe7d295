namespace ActorPhysics.Cli.Mutants;

/// <summary>What <c>simulate --mutants</c> was asked for.</summary>
/// <param name="Name">A part of the names of the mutants to run; null for all, whose table is then printed.</param>
/// <param name="MostSeeds">From each base seed, also where a mutant's own budget is larger; null: each has its own.</param>
/// <param name="Threads">How many mutants at once.</param>
/// <param name="Notes">A file that keeps what is found, from which a run that was interrupted goes on; null for none.</param>
internal sealed record MutantPlan(string? Name, int BaseSeeds, int? MostSeeds, int Threads, string? Notes = null)
{
    /// <summary>If set, exactly these mutants are run.</summary>
    public IReadOnlyList<string>? Only { get; init; }

    /// <summary>Whether each mutant's last kill is tried first, and a new one is saved in the checkout.</summary>
    public bool Remembers { get; init; }

    public bool IsComplete => Name is null && Only is null;

    public bool Includes(string mutant) => Only?.Contains(mutant) ?? mutant.Contains(Name ?? "", StringComparison.Ordinal);
}
