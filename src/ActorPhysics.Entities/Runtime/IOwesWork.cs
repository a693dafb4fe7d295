namespace ActorPhysics.Entities.Runtime;

internal interface IOwesWork
{
    Task<bool> CatchUpAsync(CancellationToken cancellation);
}
