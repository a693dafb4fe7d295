using System.ComponentModel.Design;

namespace ActorPhysics.Entities.Tests;

public sealed record Change;

public sealed class Holder<TState>(Action<TState> change) : Entity<TState>
    where TState : class, new()
{
    public void Handle(Change _) => change(State);
}

/// <summary>Stores and reads states through the public API, as a node does.</summary>
public static class Stored
{
    /// <summary>Ends a document that holds private fields.</summary>
    public const string FieldsTrailer = "\t \t\t  \t \t   ";

    /// <summary>Runs a handler on a stored state, and returns what is stored afterwards.</summary>
    public static string After<TState>(Action<TState> change, string? json = null)
        where TState : class, new()
    {
        using var services = new ServiceContainer();
        services.AddService(change.GetType(), change);
        var entity = new EntityTester<Holder<TState>, TState>("anna", services) { Json = json };
        entity.AskAsync(new Change()).GetAwaiter().GetResult();
        return entity.Json!;
    }

    public static TState Read<TState>(string json)
        where TState : class, new() => new EntityTester<Holder<TState>, TState>("anna") { Json = json }.State!;

    public static TState Copy<TState>(Action<TState> change)
        where TState : class, new() => Read<TState>(After(change));

    public static string Refusal(Func<object?> action) => Assert.Throws<EntityException>(action).Message;
}

public sealed class Open<T>
{
    public T Value { get; set; } = default!;
}

public sealed class Closed<T>
{
    public int Changes { get; set; }

    public T Value { get; private set; } = default!;

    public void Set(T value)
    {
        Value = value;
        Changes++;
    }
}
