using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Metadata;
using ActorPhysics.Serialization;

[assembly: MetadataUpdateHandler(typeof(EditedTypes))]

namespace ActorPhysics.Serialization;

/// <summary>Notices when hot reload changes a type that was described once and for all, whose new members would not be stored. Thread-safe.</summary>
public sealed class EditedTypes
{
    private readonly ConcurrentDictionary<Type, HashSet<string>> _members = new();
    private volatile string? _obstacle;

    /// <summary>Null in a process without hot reload.</summary>
    public static EditedTypes? OfProcess { get; } = MetadataUpdater.IsSupported ? new() : null;

    /// <summary>Why nothing may be stored until a restart; null while no edit matters.</summary>
    public string? Obstacle => _obstacle;

    /// <summary>The runtime calls it by this name, after an edit.</summary>
    public static void UpdateApplication(Type[]? _) => OfProcess?.Review();

    public void Watch(Type type) => _members.GetOrAdd(type, MembersOf);

    public void Review()
    {
        if (_members.FirstOrDefault(known => !known.Value.SetEquals(MembersOf(known.Key))).Key is { } edited)
        {
            _obstacle = $"Hot reload has changed the members of {edited.Name}. Restart the program, in 'dotnet watch' with Ctrl+R.";
        }
    }

    private static HashSet<string> MembersOf(Type type) =>
    [
        .. from owner in TypeShape.Lineage(type)
           from member in owner.GetMembers(TypeShape.Declared | BindingFlags.Static).Where(each => each is not Type).Append(owner)
           let marks = string.Join(' ', member.GetCustomAttributesData().Where(IsOfStorage))
           where marks != "" || member is FieldInfo or PropertyInfo or MethodInfo { Name: "Handle" or "HandleAsync" }
           select $"{member} {marks}",
    ];

    private static bool IsOfStorage(CustomAttributeData attribute) =>
        attribute.AttributeType.Namespace?.Split('.') is ["ActorPhysics", ..] or ["System", "Text", "Json", ..];
}
