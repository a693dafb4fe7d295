using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Entities.Events;

/// <summary>A service that works in the background. A test that waits for owed work waits for every registered one too.</summary>
[Experimental("APINTERNAL")]
public interface IOwesWork
{
    /// <summary>Ends when the service has caught up.</summary>
    /// <returns>Whether it had anything to do.</returns>
    Task<bool> CatchUpAsync(CancellationToken cancellation);
}
