namespace ActorPhysics.Entities;

/// <summary>How far <c>CreateAllAsync</c> has got.</summary>
/// <param name="Skipped">The states whose ids existed already, or were erased.</param>
public sealed record CreateProgress(long Created, long Skipped);
