namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// Marks a member of a state machine that no result, answer or effect depends on, such as a cache or a metric. The checks of snapshots, queries and forks pass
/// over it. It does not change what is captured.
/// </summary>
[AttributeUsage(AttributeTargets.Field | AttributeTargets.Property)]
public sealed class NotStateAttribute : Attribute;
