namespace ActorPhysics.Entities.Jobs;

/// <summary>Starts a bulk job. The id of the job's entity names this run, and a second start under it is refused.</summary>
/// <param name="PerSecond">The most messages in a second. At least 1.</param>
public sealed record StartJob<TMessage>(TMessage Message, int PerSecond = 1000);

/// <summary>Ends a bulk job for good. What it has sent is still delivered.</summary>
public sealed record StopJob;
