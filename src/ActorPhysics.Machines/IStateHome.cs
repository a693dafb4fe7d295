namespace ActorPhysics.Machines;

/// <summary>The place on a node's disk that holds the states of a machine. Only replicas look inside it.</summary>
internal interface IStateHome;
