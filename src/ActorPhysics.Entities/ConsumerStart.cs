namespace ActorPhysics.Entities;

/// <summary>What a new consumer does with the events that were recorded before it first ran.</summary>
public enum ConsumerStart
{
    /// <summary>
    /// It stops at the first of them with an error, until the code chooses. Without any, nothing needs to be said.
    /// </summary>
    Unspecified = 0,

    /// <summary>It gets all of them, as one that keeps a copy or a total must.</summary>
    FirstEvent = 1,

    /// <summary>It gets none of them, as one that sends mail should.</summary>
    NewEvents = 2,
}
