namespace ActorPhysics.Cli.Mutants;

/// <summary>A mutant that cannot be read, applied or compiled: it has gone stale, or never was right.</summary>
internal sealed class MutantException(string message) : Exception(message);
