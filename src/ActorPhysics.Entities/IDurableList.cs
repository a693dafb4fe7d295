namespace ActorPhysics.Entities;

/// <summary>A <see cref="DurableList{TItem}"/> of any type. No other class implements it.</summary>
public interface IDurableList
{
    long Count { get; }
}
