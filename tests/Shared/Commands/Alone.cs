namespace ActorPhysics.Cli.Tests;

/// <summary>Test classes that run after all others, one at a time, because they watch or change something of the whole process.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
