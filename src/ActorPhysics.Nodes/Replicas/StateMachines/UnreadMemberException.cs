namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>The cause of the refusal of a snapshot that holds a member which this build does not read. No earlier snapshot may stand in for it.</summary>
internal sealed class UnreadMemberException(string message) : Exception(message);
