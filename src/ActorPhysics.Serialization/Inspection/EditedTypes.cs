using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using System.Reflection.Metadata;
using ActorPhysics.Serialization.Json;

[assembly: MetadataUpdateHandler(typeof(ActorPhysics.Serialization.Inspection.EditedTypes))]

namespace ActorPhysics.Serialization.Inspection;

/// <summary>Notices when hot reload changes a type that was described once and for all, whose new members would not be stored. Thread-safe.</summary>
public sealed class EditedTypes
{
    // Each look for added fields throws, which a debugger would show.
    private static readonly bool LooksAhead = Environment.GetEnvironmentVariable("DOTNET_WATCH") == "1";

    private readonly ConcurrentDictionary<Module, AddedFields> _modules = new();
    private readonly ConcurrentDictionary<Type, HashSet<string>> _members = new();
    private volatile Type? _edited;

    /// <summary>Null in a process without hot reload.</summary>
    public static EditedTypes? OfProcess { get; } = MetadataUpdater.IsSupported ? new() : null;

    /// <summary>The runtime calls it by this name, after an edit.</summary>
    public static void UpdateApplication(Type[]? _) => OfProcess?.Review();

    public void Watch(Type type)
    {
        _members.GetOrAdd(type, MembersOf);
        if (LooksAhead && type.Assembly.GetCustomAttribute<DebuggableAttribute>() is { IsJITOptimizerDisabled: true })
        {
            _modules.GetOrAdd(type.Module, static module => new AddedFields(module));
        }
    }

    public void Review() => _edited ??= _members.FirstOrDefault(known => !known.Value.SetEquals(MembersOf(known.Key))).Key;

    /// <summary>Why nothing may be stored until a restart; null while no edit matters.</summary>
    public string? FindObstacle()
    {
        foreach (AddedFields fields in _modules.Values)
        {
            lock (fields)
            {
                while (fields.TakeOwner() is { } owner)
                {
                    _edited ??= _members.Keys.FirstOrDefault(known => TypeShape.Lineage(known).Any(owner.HasSameMetadataDefinitionAs));
                }
            }
        }

        return _edited is { } type ? $"Hot reload has changed the members of {type.Name}. Restart the program, in 'dotnet watch' with Ctrl+R." : null;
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
