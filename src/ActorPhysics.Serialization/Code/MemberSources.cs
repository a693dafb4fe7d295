using System.Globalization;
using System.Reflection;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Code;

/// <summary>
/// Finds the user's code that has a part in the value of one member when a state is read, and the members that this code reads in turn.
/// See docs/design/stored-form.md.
/// </summary>
internal sealed class MemberSources
{
    private const int MaxReflectedTypes = 100;

    private readonly StoredObject[] _classes;
    private readonly HashSet<MethodBase> _roots = [];
    private readonly HashSet<FieldInfo> _fields = [];
    private readonly SortedSet<string> _members = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _inputs = new(StringComparer.Ordinal);

    /// <param name="classes">The state's class, and then its subtypes.</param>
    /// <param name="value">The type of the member or of its items, which the caller describes.</param>
    public MemberSources(StoredObject[] classes, StoredProperty member, Type value)
    {
        _classes = classes;
        if (member.Field is { } own)
        {
            _fields.Add(own.Field);
        }
        else
        {
            _roots.UnionWith(classes.SelectMany(each => each.Properties).Where(each => each.Name == member.Name).SelectMany(AccessorsOf));
        }

        FollowCode();
        AddConverters(member);
        foreach (StoredObject owner in _classes.Union(OwnersOfFields))
        {
            DescribeSourcesIn(owner, member);
        }

        _roots.UnionWith(ReflectedBy(Reach(_roots)).SelectMany(type => type.GetProperties()).Select(each => each.GetMethod).OfType<MethodInfo>());
        ReachedCode code = Reach(_roots);
        _inputs.UnionWith(code.Types.Where(type => type.IsEnum && type != value).Select(DescribeEnum));
        _inputs.UnionWith(ReflectedBy(code).SelectMany(DescribeMetadata));
        _inputs.UnionWith(code.Types.SelectMany(type => type.CustomAttributes)
            .Where(attribute => attribute.AttributeType == typeof(JsonDerivedTypeAttribute)).Select(Describe));

        // What such a writer stores may come from anywhere in its build.
        _inputs.UnionWith(code.OutsideWriters.Select(assembly => assembly.ManifestModule.ModuleVersionId.ToString()));
        Text = _roots.Count == 0 ? "" : string.Join(' ', [code.Text, CodeStep.NameOf(member.Member.Type), .. _members, .. _inputs]);
    }

    /// <summary>Empty if the member's own JSON decides its value.</summary>
    public string Text { get; }

    /// <summary>Whether the value also depends on enums, converters or nested objects that <see cref="LegacyCodeText"/> does not see.</summary>
    public bool HasFurtherInputs => _inputs.Count > 0;

    private IEnumerable<TypeShape> Shapes => _classes.Select(each => each.Shape).Union(_classes[0].Layout.Reach.Select(each => each.Shape));

    private IEnumerable<StoredObject> OwnersOfFields =>
        Shapes.Where(shape => _fields.Any(read => IsIn(shape, read))).Select(shape => _classes[0].Types.Of(shape.Type)).OfType<StoredObject>();

    /// <summary>The converters that the declarations name, and the member's own class if it is a user's collection.</summary>
    public static Type[] ConvertersOf(StoredObject state, StoredProperty property, MemberInfo[] declarations) =>
    [
        .. declarations.SelectMany(each => each.GetCustomAttributes<JsonConverterAttribute>())
            .Select(attribute => attribute.ConverterType ?? attribute.GetType()),
        .. state.Types.Contract.ShapeOf(property.Member.Type).Kind == ShapeKind.Enumerable ? [property.Member.Type] : (Type[])[],
    ];

    private static IEnumerable<MethodBase> AccessorsOf(StoredProperty property) =>
        (property.Member.Declaration as PropertyInfo)?.GetAccessors(nonPublic: true) ?? [];

    private static MethodInfo[] CallbackOf(StoredObject owner, Type callback) =>
        !owner.Shape.Type.IsInterface && owner.Shape.Type.IsAssignableTo(callback) ? owner.Shape.Type.GetInterfaceMap(callback).TargetMethods : [];

    private static bool IsIn(TypeShape owner, FieldInfo field) =>
        TypeShape.Lineage(owner.Type).Any(field.DeclaringType!.HasSameMetadataDefinitionAs);

    private static bool Holds(StoredProperty property, FieldInfo field) =>
        property.Field?.Field.HasSameMetadataDefinitionAs(field) ?? field.Name == $"<{property.Member.Declaration!.Name}>k__BackingField";

    private static string DescribeEnum(Type type) => type.Name + string.Concat(type.GetFields(BindingFlags.Public | BindingFlags.Static).Select(
        each => FormattableString.Invariant(
            $" {each.GetRawConstantValue()}={each.Name}={each.GetCustomAttribute<JsonStringEnumMemberNameAttribute>()?.Name}")));

    /// <summary>The compiler's own attributes differ between Debug and Release.</summary>
    private static IEnumerable<string> DescribeMetadata(Type type) =>
        from member in (MemberInfo[])[type, .. type.GetProperties(), .. type.GetFields()]
        let attributes = member.CustomAttributes
            .Where(each => each.AttributeType.Namespace is not ("System.Runtime.CompilerServices" or "System.Diagnostics"))
        select string.Join(' ', attributes.Select(Describe).Prepend(CodeStep.NameOf(member)));

    private static string Describe(CustomAttributeData attribute)
    {
        IEnumerable<string> named = attribute.NamedArguments.Select(each => $"{each.MemberName}={DescribeArgument(each.TypedValue)}");
        return string.Join(',', attribute.ConstructorArguments.Select(DescribeArgument).Concat(named).Prepend(attribute.AttributeType.Name));
    }

    private static string DescribeArgument(CustomAttributeTypedArgument argument) => argument.Value switch
    {
        Type type => CodeStep.NameOf(type),
        IEnumerable<CustomAttributeTypedArgument> items => string.Join(',', items.Select(DescribeArgument)),
        var other => Convert.ToString(other, CultureInfo.InvariantCulture) ?? "",
    };

    private ReachedCode Reach(IEnumerable<MethodBase> roots) => new(roots, _classes[0].Shape.Type.Assembly, IsUnread);

    /// <summary>The types whose metadata the code may read. The state's own members are described one by one.</summary>
    private List<Type> ReflectedBy(ReachedCode code)
    {
        List<Type> types = code.ReadsMetadata ? [.. code.Types.Except(_classes.Select(each => each.Shape.Type))] : [];
        for (int i = 0; i < Math.Min(types.Count, MaxReflectedTypes); i++)
        {
            types.AddRange([.. types[i].GetProperties().SelectMany(each => ReachedCode.OwnTypesIn(each.PropertyType)).Except(types)]);
        }

        return types;
    }

    private bool IsUnread(FieldInfo field) => _classes.Any(each => IsIn(each.Shape, field)) && !_fields.Any(field.HasSameMetadataDefinitionAs);

    /// <summary>Adds the fields that the code reads, and the code that may change those fields, until nothing more comes.</summary>
    private void FollowCode()
    {
        for (int known = -1; known < _roots.Count + _fields.Count;)
        {
            known = _roots.Count + _fields.Count;
            ReachedCode code = Reach(_roots);
            _fields.UnionWith(code.ReadFields);
            _fields.UnionWith(code.UsesReflection ? Shapes.SelectMany(each => each.Fields).Select(each => each.Field) : []);
            foreach (StoredObject owner in OwnersOfFields)
            {
                AddWritersIn(owner);
            }
        }
    }

    private void AddWritersIn(StoredObject owner)
    {
        // These run before each stored field gets its stored value, so they decide only the other fields.
        MethodBase[] early =
        [
            .. ReachedCode.MethodsOf(owner.Shape.Type).OfType<ConstructorInfo>()
                .Where(each => each.GetParameters() is not [var copied] || copied.ParameterType != each.DeclaringType),
            .. CallbackOf(owner, typeof(IJsonOnDeserializing)),
            .. owner.Properties.Where(each => each is { IsWritten: true, Setter: not null }).SelectMany(AccessorsOf),
        ];
        FieldInfo[] unstored = [.. _fields.Where(field => IsIn(owner.Shape, field) && !owner.Properties.Any(each => Holds(each, field)))];
        _roots.UnionWith(early.Where(method => unstored.Length > 0 && unstored.Any(Reach([method]).MayChange)));
        _roots.UnionWith(owner.Properties.Where(each => each.Field is null && IsRead(each)).SelectMany(AccessorsOf));

        // These run afterwards, and may raise an event that the earlier code has subscribed to.
        MethodBase[] late =
            [.. CallbackOf(owner, typeof(IJsonOnDeserialized)), .. owner.Properties.Where(each => !each.IsWritten).SelectMany(AccessorsOf)];
        foreach (MethodBase method in late)
        {
            IEnumerable<MemberInfo?> subscribers =
                Reach(early.Where(OwnCode.Subscribes)).Steps.Where(step => step.Name is "ldftn" or "ldvirtftn").Select(step => step.Member);
            MethodBase[] roots = [method, .. subscribers.OfType<MethodBase>()];
            ReachedCode code = Reach(roots);
            _roots.UnionWith(code.CallsUnknownCode || _fields.Any(code.MayChange) ? roots : []);
        }
    }

    private bool IsRead(StoredProperty property) => _fields.Any(field => Holds(property, field));

    private void DescribeSourcesIn(StoredObject owner, StoredProperty member)
    {
        bool isNested = !_classes.Contains(owner);
        foreach (StoredProperty source in owner.Properties.Where(each => isNested || each.Name != member.Name))
        {
            if (!IsRead(source) && (source.Field is not null || !AccessorsOf(source).Any(_roots.Contains)))
            {
                continue;
            }

            string description = $"{source.DeclaredName}={string.Join('=', [source.Name, .. source.FormerNames])}";
            _members.Add($"{description}:{CodeStep.NameOf(source.Member.Type)}");
            if (AddConverters(source) is var converters && (converters.Length > 0 || isNested))
            {
                _inputs.Add($"{description}:{converters}:{(isNested ? owner.Steps.Latest : 0)}");
            }
        }
    }

    /// <summary>Returns their names.</summary>
    private string AddConverters(StoredProperty property)
    {
        MemberInfo[] declarations = [property.Member.Declaration!, .. ReachedCode.OwnTypesIn(property.Member.Type)];
        Type[] converters = ConvertersOf(_classes[0], property, declarations);
        _roots.UnionWith(converters.SelectMany(ReachedCode.MethodsOf));

        // An attribute of the user's may pass its arguments to the converter.
        _inputs.UnionWith(
            from attribute in declarations.SelectMany(each => each.CustomAttributes)
            where attribute.AttributeType.IsSubclassOf(typeof(JsonConverterAttribute))
            select $"{property.Name} {Describe(attribute)}");
        return string.Join(',', converters.Select(CodeStep.NameOf));
    }
}
