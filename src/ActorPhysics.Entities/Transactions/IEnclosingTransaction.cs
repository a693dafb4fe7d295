namespace ActorPhysics.Entities.Transactions;

/// <summary>What commits a handler's outcome, and so also the calls that the handler makes.</summary>
internal interface IEnclosingTransaction
{
    /// <summary>Called at most once in a handler's run, when it first calls or reads another entity.</summary>
    EntityTransaction Open();
}
