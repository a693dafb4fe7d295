using System.Reflection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>An object that its owner's constructor has made, and the one that it made for another instance, if that is known.</summary>
internal sealed record OwnedObject(object Instance, object? Twin);

/// <summary>Inspects and fills the objects that a constructor has made, so that their subscribers and views go on working.</summary>
internal static class OwnedObjects
{
    private const int MaxSubscriberDepth = 4;

    private static readonly MethodInfo CopyMethod = typeof(OwnedObjects).GetMethod(nameof(Copy), BindingFlags.NonPublic | BindingFlags.Static)!;

    /// <summary>Whether something outside the object has subscribed to it, or to an object in its members.</summary>
    public static bool HasSubscribers(object value, object owner) => HasSubscribers(path: [value], owner);

    /// <summary>Whether the first collection can take the items of the second, and then behaves like it.</summary>
    public static bool CanRefill(object target, object source) => target.GetType() == source.GetType()
        && CollectionKind.Of(target.GetType()) is { } kind && Equals(kind.ComparerOf(target), kind.ComparerOf(source))
        && target.GetType().GetInterface("ICollection`1")?.GetProperty("IsReadOnly")!.GetValue(target) is false;

    public static void Refill(object target, object source)
    {
        if (target != source)
        {
            CopyMethod.MakeGenericMethod(target.GetType().GetInterface("ICollection`1")!.GenericTypeArguments)
                .Invoke(null, BindingFlags.DoNotWrapExceptions, binder: null, [target, source], culture: null);
        }
    }

    /// <param name="path">From the outermost object to the one to inspect.</param>
    private static bool HasSubscribers(object[] path, object owner) => TypeShape.Lineage(path[^1].GetType())
        .SelectMany(type => type.GetFields(TypeShape.Declared))
        .Any(field => field.GetValue(path[^1]) switch
        {
            null or string or ValueType => false,
            Delegate code when !PausedSubscriptions.IsEvent(field) => code.Target == owner,
            Delegate code => code.GetInvocationList().Any(each => !Array.Exists(path, inside => inside == each.Target)),
            var inner => !TypeShape.IsBaseLibrary(field.DeclaringType!) && path.Length < MaxSubscriberDepth
                && HasSubscribers(path: [.. path, inner], owner),
        });

    private static void Copy<T>(ICollection<T> target, ICollection<T> source)
    {
        if (target.Count > 0)
        {
            target.Clear();
        }

        foreach (T item in source)
        {
            target.Add(item);
        }
    }
}
