using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>One member of a <see cref="Layout"/>.</summary>
internal sealed class JsonMember
{
    /// <summary>A longer default is always written. This bounds how much a note can enlarge a document.</summary>
    public const int MaxDefaultBytes = 128;

    private readonly JsonPropertyInfo _property;
    private readonly Layout _owner;
    private readonly Lazy<byte[]?> _default;

    public JsonMember(JsonPropertyInfo property, Layout owner)
    {
        (_property, _owner) = (property, owner);
        Utf8Name = Encoding.UTF8.GetBytes(property.Name);
        IsParameter = property.AssociatedParameter is { IsMemberInitializer: false };
        bool isPopulated = (property.ObjectCreationHandling ?? owner.Info!.PreferredPropertyObjectCreationHandling ?? owner.Options.PreferredObjectCreationHandling)
            == JsonObjectCreationHandling.Populate && owner.Form == JsonForm.Plain;
        IsRead = property.Set is not null || (property.Get is not null && (property.AssociatedParameter is not null || isPopulated));
        IsRequired = property.IsRequired || (IsParameter && owner.Options.RespectRequiredConstructorParameters && !property.AssociatedParameter!.HasDefaultValue);
        FormerNames = [.. Declarations().SelectMany(each => each.GetCustomAttributes(typeof(FormerNameAttribute), inherit: true)).Cast<FormerNameAttribute>().Select(each => each.Name)];
        _default = new(FindDefault);
    }

    /// <summary>The name that the serializer knows.</summary>
    public string Name => _property.Name;

    /// <summary>The first former name that no other member has taken; otherwise <see cref="Name"/>.</summary>
    public string WrittenName => field ??= FormerNames.Select(former => _owner.Options.PropertyNamingPolicy?.ConvertName(former) ?? former)
        .FirstOrDefault(former => !_owner.Members.Any(other => other.Name == former && other._property.Get is not null), Name);

    public byte[] Utf8Name { get; }
    public string[] FormerNames { get; }
    public bool IsRead { get; }
    public bool IsRequired { get; }
    public bool IsParameter { get; }

    /// <summary>Written and not read, as a computed property is.</summary>
    public bool IsWriteOnly => !IsRead && _property.Get is not null;

    /// <summary>Whether a document that lacks it is older than the member.</summary>
    public bool IsAlwaysWritten => _property.Get is not null && _property.AttributeProvider is MemberInfo declared && !declared.IsDefined(typeof(JsonIgnoreAttribute));

    /// <summary>Null if it is not read, or a converter decides what it consists of.</summary>
    public Layout? Value => IsRead && _property.CustomConverter is null ? field ??= _owner.Of(_property.PropertyType) : null;

    /// <summary>The JSON of the value that it has when a document lacks it; null if it must be there, or that value is not known.</summary>
    public byte[]? Default => _default.Value;

    public JsonPropertyInfo Contract => _property;

    public MemberInfo? Declaration => _property.AttributeProvider as MemberInfo;

    public Type Type => _property.PropertyType;

    public bool MayBeNull => _property.IsSetNullable;

    /// <summary>The property or field, and the constructor parameters of its name: an attribute in a positional record lands there.</summary>
    private IEnumerable<ICustomAttributeProvider> Declarations() => _property.AttributeProvider is not MemberInfo declared ? [] : TypeShape.Lineage(_owner.Shape.Type)
        .SelectMany(type => type.GetConstructors(TypeShape.Declared))
        .SelectMany(constructor => constructor.GetParameters())
        .Where(parameter => declared.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase) || declared.Name == $"<{parameter.Name}>P")
        .Prepend<ICustomAttributeProvider>(declared);

    private byte[]? FindDefault()
    {
        bool isAutomatic = IsParameter || _owner.Shape.Fields.Any(each => each.IsAutomatic && each.Member.Name == (_property.AttributeProvider as MemberInfo)?.Name);
        if (IsRequired || !IsRead || _property.Get is null || !isAutomatic || _owner.Shape.Type.IsAbstract)
        {
            return null;
        }

        byte[]? json = null;
        _ = RoundTrip.Attempt(() => json =
            Serialize(IsParameter ? _property.AssociatedParameter!.DefaultValue ?? TypeShape.DefaultOf(_property.PropertyType) : InitialValue()));
        return json is { Length: <= MaxDefaultBytes } ? json : null;
    }

    /// <summary>A guess if the constructor takes arguments, because the initializer may use them and the constructor may refuse these.</summary>
    private object? InitialValue()
    {
        object? sample = _owner.Info!.CreateObject?.Invoke();
        if (sample is null && _owner.Info.ConstructorAttributeProvider is ConstructorInfo constructor)
        {
            _ = RoundTrip.Attempt(() => sample = constructor.Invoke([.. constructor.GetParameters().Select(each => each.ParameterType == typeof(string) ? "a" : null)]));
        }

        return sample is null ? TypeShape.DefaultOf(_property.PropertyType) : _property.Get!(sample);
    }

    public byte[] Serialize(object? value)
    {
        JsonSerializerOptions options = _owner.Options;
        if (_property.CustomConverter is not null || _property.NumberHandling is not null)
        {
            options = new JsonSerializerOptions(options) { NumberHandling = _property.NumberHandling ?? options.NumberHandling };
            if (_property.CustomConverter is { } converter)
            {
                options.Converters.Insert(0, converter);
            }
        }

        // Reflection gives the default of a nullable enum as a number.
        Type type = Nullable.GetUnderlyingType(_property.PropertyType) ?? _property.PropertyType;
        using var context = new DocumentContext(new JsonTrailer(_owner.Form, 0));
        return value is null ? [.. "null"u8] : JsonSerializer.SerializeToUtf8Bytes(type.IsEnum ? Enum.ToObject(type, value) : value, _property.PropertyType, options);
    }
}
