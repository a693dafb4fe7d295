using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Text;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>The private fields of a state that are not stored although they look like data, and have no attribute that says so.</summary>
internal sealed class UnstoredFields
{
    private static readonly Type[] Settings = [typeof(CultureInfo), typeof(RegionInfo), typeof(Encoding)];

    private readonly StoredObject _type;
    private readonly FieldShape[] _fields;

    public UnstoredFields(StoredObject type)
    {
        _type = type;

        // Setters, callbacks and a constructor's arguments may rebuild such a field from what is stored.
        bool mayBeRebuilt = type.HasSetters || type.Info.OnDeserialized is not null
            || type.Factory is not { RunsInitializers: true, Parameters: [] };
        bool mayBeView = type.Factory.UsesMembers && type.Properties.Any(each => each.IsFixed);
        _fields = mayBeRebuilt
            ? []
            : Array.FindAll(type.Shape.Ignored, each => IsSetting(each) || (!mayBeView && IsBehindIgnoredView(each)));
    }

    /// <exception cref="CodecException">One of them would lose its value.</exception>
    public void RequireInitial(object owner)
    {
        foreach (FieldShape field in _fields)
        {
            // An initial value that differs each time, such as a clock's, tells nothing.
            object fresh = _type.Factory.Create([], isComplete: false);
            object twin = _type.Factory.Twin;
            if (!AreAlike(field, owner, twin) && AreAlike(field, fresh, twin))
            {
                throw new CodecException(CodecFailure.NotWritable, field.IsOptedOut
                    ? $"{field.Label} has changed, and its property has [JsonIgnore]. Put [JsonInclude] or [JsonIgnore] on the field."
                    : $"{field.Label} has changed, and a {field.Field.FieldType.Name} is not stored. Use a string.");
            }
        }
    }

    private static bool IsSetting(FieldShape field) => !field.IsOptedOut && !field.Field.IsInitOnly
        && (Settings.Contains(field.Field.FieldType) || field.Field.FieldType.FullName == "Microsoft.Extensions.Primitives.StringValues");

    /// <summary>A getter that decides, assigns or calls its own class may be filling a cache.</summary>
    private static bool IsView(PropertyInfo property) => property is { SetMethod: null, GetMethod: { } getter }
        && !MethodCode.InstructionsOf(getter).Any(each => each.Code.FlowControl == FlowControl.Cond_Branch || each.Code == OpCodes.Stfld
            || each.Code == OpCodes.Ldflda || (each.Member is MethodInfo called && called.DeclaringType == property.DeclaringType));

    /// <summary>Flags, links to other objects and lists of abstract events are usually meant to last for one call.</summary>
    private bool IsBehindIgnoredView(FieldShape field)
    {
        Type type = field.Field.FieldType;
        bool isData = CollectionKind.Of(type) is not null || type.GetInterface("INumber`1") is not null;
        bool isMarked = field.Member.IsDefined(typeof(JsonIgnoreAttribute)) || field.Field.IsDefined(typeof(NonSerializedAttribute));
        JsonContract contract = _type.Types.Contract;
        return isData && field is { IsOptedOut: true, Member: FieldInfo } && !isMarked
            && (contract.ProblemOf(type) ?? contract.UntypedMemberOf(type)) is null
            && field.Field.DeclaringType!.GetProperties(TypeShape.Declared)
                .Any(each => StoredProperty.AreAlike(each.Name, field.Name) && IsView(each));
    }

    private bool AreAlike(FieldShape field, object one, object other)
    {
        return field.IsOptedOut ? Of(one).LossesIn(Of(other)) is [] : Equals(field.Field.GetValue(one), field.Field.GetValue(other));

        Fingerprint Of(object owner) =>
            new(_type.Types.Contract, field.Field.GetValue(owner), field.Field.FieldType, JsonRules.Payload with { SkipsGetters = true });
    }
}
