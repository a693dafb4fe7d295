using System.Reflection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>Hashes of the fields of one machine that a snapshot might lose, at one moment. They stay comparable after the machine has changed.</summary>
public sealed class FieldSample
{
    private const int MaxObjects = 20_000;

    private readonly MachineLayout _layout;
    private readonly Dictionary<FieldInfo, (ulong Hash, bool IsBlank)> _fields;
    private readonly Dictionary<FieldInfo, (int Count, int Filled)> _members = [];

    private FieldSample(MachineLayout layout, object machine)
    {
        _layout = layout;
        _fields = layout.Unstored.Concat(layout.Doubtful).ToDictionary(
            field => field, field => (new FieldWalk(MaxObjects).Hash(field.GetValue(machine)), FieldWalk.IsBlank(field.GetValue(machine))));
        foreach (FieldInfo field in layout.UncapturedMembers is [] ? [] : layout.State)
        {
            new FieldWalk(MaxObjects) { OnField = Count }.Hash(field.GetValue(machine));
        }
    }

    /// <summary>Null if the code shows nothing that could be lost.</summary>
    public static FieldSample? Of(object machine) =>
        MachineLayout.Of(machine) is { } layout && layout.Unstored.Length + layout.Doubtful.Length + layout.UncapturedMembers.Length > 0
            ? RoundTrip.OrNull(() => new FieldSample(layout, IWrapper.InstanceOf(machine)))
            : null;

    /// <summary>What the restored machine lacks of this one. A field that Restore rebuilds in another way, such as an index, is not lost.</summary>
    public string? LossIn(FieldSample? restored, FieldSample? initial)
    {
        if (restored?._layout != _layout || initial?._layout != _layout)
        {
            return null;
        }

        return Describe(
            _layout.Unstored.FirstOrDefault(field => restored._fields[field] is var after && after.Hash != _fields[field].Hash
                && (after.Hash == initial._fields[field].Hash || (after.IsBlank && !_fields[field].IsBlank)))
            ?? _members.Keys.FirstOrDefault(member => _members[member].Filled > 0 && restored._members.GetValueOrDefault(member) is { Count: > 0, Filled: 0 }));
    }

    /// <summary>What is lost for sure, without trying: it has changed, and Restore does not touch it.</summary>
    /// <param name="isRebuiltByConstructor">Whether a new instance is given the state, as one on disk is.</param>
    public string? SureLoss(FieldSample? initial, bool isRebuiltByConstructor) =>
        Describe(ChangedSince(initial, _layout.Unrestored.Except(isRebuiltByConstructor ? _layout.Constructed : [])));

    /// <summary>A changed field that may be a cache, or one whose restoring cannot be tried; null if there is none.</summary>
    public FieldInfo? Doubt(FieldSample? initial, bool isRestoreTried) => ChangedSince(initial, _layout.Doubtful.Concat(isRestoreTried ? [] : _layout.Unstored));

    private static string? Describe(FieldInfo? lost) => lost is null ? null
        : $"Commands change {TypeShape.PathOf(lost)} and results depend on it, but it does not come back. "
            + "Add it to Capture and Restore, or mark it [NotState].";

    private FieldInfo? ChangedSince(FieldSample? initial, IEnumerable<FieldInfo> fields) =>
        initial?._layout != _layout ? null : fields.FirstOrDefault(field => _fields[field].Hash != initial._fields[field].Hash);

    private bool Count(FieldInfo member, object? value)
    {
        if (_layout.UncapturedMembers.Contains(member))
        {
            (int count, int filled) = _members.GetValueOrDefault(member);
            _members[member] = (count + 1, filled + (FieldWalk.IsBlank(value) ? 0 : 1));
        }

        return true;
    }
}
