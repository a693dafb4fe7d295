using System.Numerics;
using System.Reflection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>Checks each fork of one definition's machines before anything is applied to it. After one bad fork none is trusted.</summary>
public sealed class ForkCheck
{
    // A shallow copy shares its first items like all others, so most forks get only a glance.
    private const int GlanceObjects = 256;
    private const int ThoroughObjects = 20_000;
    private const int MaxForksBetweenThorough = 1024;

    private long _forks;
    private bool _isTaken;

    /// <summary>What was wrong with a fork; null while none was.</summary>
    public string? Problem { get; private set; }

    /// <summary>Returns <see cref="Problem"/> to one caller only.</summary>
    public string? TakeNewProblem() => Problem is not null && !Interlocked.Exchange(ref _isTaken, true) ? Problem : null;

    public bool Accepts(object machine, object fork)
    {
        (object original, object copy) = (IWrapper.InstanceOf(machine), IWrapper.InstanceOf(fork));
        string? problem = ReferenceEquals(original, copy) ? "returns the machine itself"
            : original.GetType() == copy.GetType() && MachineLayout.Of(machine) is { } layout
                ? RoundTrip.OrNull(() => Compare(layout, original, copy))
            : null;
        if (problem is not null)
        {
            Problem ??= problem;
        }

        return problem is null;
    }

    private static bool Differ(object? one, object? other, int maxObjects)
    {
        if (ReferenceEquals(one, other) || one is IRevised || (one is ValueType && one.Equals(other)))
        {
            return false;
        }

        (FieldWalk first, FieldWalk second) = (new(maxObjects), new(maxObjects));
        return first.Hash(one) != second.Hash(other) && !(first.IsCut && second.IsCut);
    }

    private string? Compare(MachineLayout layout, object original, object copy)
    {
        long forks = Interlocked.Increment(ref _forks);
        int maxObjects = BitOperations.IsPow2(forks) || forks % MaxForksBetweenThorough == 0 ? ThoroughObjects : GlanceObjects;
        if (layout.SharedBetween(original, layout.ValuesIn(copy), maxObjects) is { } shared)
        {
            return $"shares {shared} with the original";
        }

        FieldInfo? lost = Array.Find(layout.State, field => Differ(field.GetValue(original), field.GetValue(copy), maxObjects));
        return lost is null ? null : $"does not copy {TypeShape.PathOf(lost)}";
    }
}
