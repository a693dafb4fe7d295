namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>A built-in machine that appends to its store. It keeps nothing else that grows, and takes no part in transactions.</summary>
internal interface IAppendOnlyMachine
{
    /// <summary>What a transaction is told.</summary>
    string TransactionRefusal { get; }
}
