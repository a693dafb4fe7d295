using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Takes a constructor's subscribers off the objects that are being filled, because loading is no change that they should hear of.</summary>
internal sealed class PausedSubscriptions
{
    private readonly Stack<(object Source, FieldInfo Event, Delegate Subscribers)> _paused = new();

    public int Count => _paused.Count;

    public static bool IsEvent(FieldInfo field) => field.DeclaringType!.GetEvent(field.Name, TypeShape.Declared) is not null;

    public void Pause(object source)
    {
        foreach (FieldInfo field in TypeShape.Lineage(source.GetType()).SelectMany(type => type.GetFields(TypeShape.Declared)))
        {
            if (field.FieldType.IsSubclassOf(typeof(Delegate)) && field.GetValue(source) is Delegate subscribers && IsEvent(field))
            {
                _paused.Push((source, field, subscribers));
                field.SetValue(source, value: null);
            }
        }
    }

    /// <summary>A class that has subscribed to an event again meanwhile, as in <c>OnDeserialized</c>, keeps only those subscriptions.</summary>
    /// <param name="count">The <see cref="Count"/> before the first pause that is to end.</param>
    public void ResumeTo(int count)
    {
        while (_paused.Count > count)
        {
            (object source, FieldInfo field, Delegate subscribers) = _paused.Pop();
            Delegate[] renewed = (field.GetValue(source) as Delegate)?.GetInvocationList() ?? [];
            IEnumerable<Delegate> kept = subscribers.GetInvocationList().Where(old => !renewed.Any(each => IsSameSubscriber(old, each)));
            field.SetValue(source, Delegate.Combine([.. kept, .. renewed]));
        }
    }

    /// <summary>Two views of one collection are of the same class of .NET, and each needs its subscription.</summary>
    private static bool IsSameSubscriber(Delegate one, Delegate other) => ClassOf(one) is { } type && ClassOf(other) is { } second
        && !TypeShape.IsBaseLibrary(type) && (type.IsAssignableFrom(second) || second.IsAssignableFrom(type));

    /// <summary>For a lambda, the class in whose code it stands.</summary>
    private static Type? ClassOf(Delegate subscriber)
    {
        Type? type = subscriber.Method.DeclaringType;
        while (type?.IsDefined(typeof(CompilerGeneratedAttribute)) == true)
        {
            type = type.DeclaringType;
        }

        return type;
    }
}
