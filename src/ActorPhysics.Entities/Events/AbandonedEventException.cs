namespace ActorPhysics.Entities.Events;

/// <summary>Ends a projection's transaction in which the function of a skipped event may still be running.</summary>
internal sealed class AbandonedEventException(StoredEvent abandoned) : Exception
{
    public StoredEvent Event => abandoned;
}
