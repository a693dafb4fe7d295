using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Entities;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Serialization.Stored;

/// <summary>A member of a stored object: a field, a property with a backing field, or a property with a getter and a setter of its own.</summary>
internal sealed class StoredProperty
{
    private static readonly OpCode[] DebugPadding = [OpCodes.Nop, OpCodes.Stloc_0, OpCodes.Br_S, OpCodes.Ldloc_0];

    private readonly Lazy<StoredType> _value;

    // The compiler's field behind a getter that computes, as in `get => field ?? Name`.
    private readonly FieldInfo? _maskedField;

    public StoredProperty(StoredTypes types, Layout owner, JsonMember member)
    {
        Member = member;
        _value = new(() => types.Of(member, owner));
        IsWritten = member.Contract.Get is not null
            && member.Declaration!.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition != JsonIgnoreCondition.WhenWriting;

        FieldShape? own = Array.Find(owner.Shape.Fields, each => each.Member.HasSameMetadataDefinitionAs(member.Declaration!));
        EncodedName = JsonEncodedText.Encode(Name);
        Utf8Name = Encoding.UTF8.GetBytes(Name);
        DeclaredName = own?.Name ?? member.Declaration!.Name;
        IsSettable = own is not { IsRestored: false };
        bool hasAccessors = IsSettable && own is not { IsAutomatic: true };
        Field = hasAccessors ? FieldBehindGetter(owner.Shape, own) : own;

        // An index must hold what the getter shows.
        if (Field is null && own is not null && IsWritten && !member.Declaration!.IsDefined(typeof(IndexedAttribute)))
        {
            _maskedField = own.Field;
            Field = (member.Declaration as PropertyInfo)?.SetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true ? own : null;
        }

        JsonPropertyInfo? plain = owner.Shape.Info!.Properties.FirstOrDefault(each => each.Name == member.Name);
        Setter = hasAccessors ? plain?.Set : null;
        SetterSubscribes = Setter is not null && OwnCode.Subscribes((member.Declaration as PropertyInfo)?.SetMethod);
        bool isPopulated = (plain?.ObjectCreationHandling ?? owner.Shape.Info.PreferredPropertyObjectCreationHandling)
            == JsonObjectCreationHandling.Populate;
        TakesInitialComparer = hasAccessors || isPopulated || (member.IsParameter && !ConstructorCode.OnlyAssigns(owner.Shape));
        FormerNames = [.. member.FormerNames, .. IsSettable ? [] : NamesOnNamesake()];
    }

    public JsonMember Member { get; }

    /// <summary>The name that is written.</summary>
    public string Name => Member.WrittenName;
    public JsonEncodedText EncodedName { get; }
    public byte[] Utf8Name { get; }
    public string DeclaredName { get; }
    public string[] FormerNames { get; }
    public StoredType Value => _value.Value;

    /// <summary>Where the value lies; null if only the accessors know.</summary>
    public FieldShape? Field { get; }

    /// <summary>Null unless the user has written the accessors.</summary>
    public Action<object, object?>? Setter { get; }

    /// <summary>Whether the setter subscribes to an event, so that a new value gets its subscribers.</summary>
    public bool SetterSubscribes { get; }

    /// <summary>Whether a stored null stands for a backing field that is not set, whatever the getter makes of that.</summary>
    public bool MayBeUnset => _maskedField is not null;

    /// <summary>Whether System.Text.Json restores it, by a setter or a constructor.</summary>
    public bool IsSettable { get; }

    /// <summary>Whether it always refers to the object that the constructor gave it.</summary>
    public bool IsFixed => !IsSettable && Field!.Field is { IsInitOnly: true, FieldType.IsValueType: false };

    /// <summary>False for a property that only has a setter, to take in an older member.</summary>
    public bool IsWritten { get; }

    /// <summary>Whether System.Text.Json would leave the comparer of this collection to the owner's code.</summary>
    public bool TakesInitialComparer { get; }

    private MemberInfo[] UsedBySetter => field ??= OwnCode.MembersUsedBy((Member.Declaration as PropertyInfo)?.SetMethod);

    /// <summary>Whether two names mean one member, as <c>Cents</c>, <c>cents</c>, <c>_cents</c> and <c>m_cents</c> do.</summary>
    public static bool AreAlike(ReadOnlySpan<char> one, ReadOnlySpan<char> other) =>
        Bare(one).Equals(Bare(other), StringComparison.OrdinalIgnoreCase);

    public object? ValueIn(object owner) => Field is null ? Member.Contract.Get!(owner) : Field.Field.GetValue(owner);

    /// <summary>False if the getter throws, as it may while its value is not set. The fields behind it are stored all the same.</summary>
    public bool TryGetStoredValue(object owner, out object? value)
    {
        try
        {
            value = _maskedField is not null && _maskedField.GetValue(owner) is null ? null : ValueIn(owner);
            return true;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            value = null;
            return false;
        }
    }

    /// <summary>Whether the setter uses the field of that member, also through other methods.</summary>
    public bool IsSetterUsing(StoredProperty other) => other.Field is { } shape && UsedBySetter.Any(shape.Field.HasSameMetadataDefinitionAs);

    /// <summary>For a stored null that the setter has rejected.</summary>
    public void Unset(object owner) => _maskedField!.SetValue(owner, null);

    private static ReadOnlySpan<char> Bare(ReadOnlySpan<char> name) =>
        name.StartsWith("m_", StringComparison.Ordinal) ? name[2..] : name.TrimStart('_');

    /// <summary>The private field that the getter returns and does nothing else with; otherwise null.</summary>
    private FieldShape? FieldBehindGetter(TypeShape owner, FieldShape? own)
    {
        MethodInfo? getter = IsWritten ? (Member.Declaration as PropertyInfo)?.GetMethod : null;
        Instruction[] code = getter is null ? [] : [.. MethodCode.InstructionsOf(getter).Where(each => !DebugPadding.Contains(each.Code))];
        if (code is not [var self, { Member: FieldInfo returned }, _] || self.Code != OpCodes.Ldarg_0 || returned.FieldType != Member.Type)
        {
            return null;
        }

        return Array.Find(owner.Fields, each => each.Field.HasSameMetadataDefinitionAs(returned) && (each == own || !each.IsVisible));
    }

    /// <summary>When a property becomes a view of a private field, its attributes stay on the property.</summary>
    private IEnumerable<string> NamesOnNamesake() => Field!.Field.DeclaringType!.GetProperties(TypeShape.Declared)
        .Where(each => Field.Member is FieldInfo && AreAlike(each.Name, DeclaredName))
        .SelectMany(each => each.GetCustomAttributes())
        .Select(each => (each as FormerNameAttribute)?.Name ?? (each as JsonPropertyNameAttribute)?.Name)
        .OfType<string>();
}
