namespace ActorPhysics.Entities.Processes;

/// <summary>The parent or a child of a process. It may have been deleted since.</summary>
/// <param name="Type">The name under which it is registered.</param>
public sealed record ProcessLink(string Type, string Id);
