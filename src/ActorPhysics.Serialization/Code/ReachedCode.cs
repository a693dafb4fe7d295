using System.Reflection;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>Some methods, and all that they may call outside .NET.</summary>
internal sealed class ReachedCode
{
    private const int MaxMethods = 500;
    private const BindingFlags Statics = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    // .NET calls these on the objects that it is given.
    private static readonly string[] CalledByLibrary = ["ToString", "Equals", "CompareTo", "GetEnumerator"];

    // Null for a method that was not read.
    private readonly OrderedDictionary<MethodBase, CodeStep[]?> _methods = [];
    private readonly Assembly _home;
    private readonly Func<FieldInfo, bool> _isUnread;

    /// <param name="home">Is searched for overrides, besides the assembly of the virtual method.</param>
    /// <param name="isUnread">Selects the fields whose initializers do not count.</param>
    public ReachedCode(IEnumerable<MethodBase> roots, Assembly home, Func<FieldInfo, bool> isUnread)
    {
        _home = home;
        _isUnread = isUnread;
        Add(roots);
        for (int i = 0; i < Math.Min(_methods.Count, MaxMethods); i++)
        {
            MethodBase method = _methods.GetAt(i).Key;
            _ = RoundTrip.Attempt(() => Read(method));
        }

        Steps = [.. _methods.Values.SelectMany(steps => steps ?? [])];
    }

    public CodeStep[] Steps { get; }

    /// <summary>It changes with the code, and not with the rest of the build. Empty if there is no code.</summary>
    public string Text => string.Concat(_methods.Select(each => DigestOf(each.Key, each.Value)).Order(StringComparer.Ordinal));

    /// <summary>The types outside .NET whose values the code handles.</summary>
    public IEnumerable<Type> Types => Steps.SelectMany(TypesIn).Distinct();

    /// <summary>Whether it may read members that its instructions do not name.</summary>
    public bool UsesReflection => Steps.Any(step => step.Member is MethodInfo called
        && (called.DeclaringType == typeof(JsonSerializer) || (called.Name == "GetValue" && TypeShape.IsBaseLibrary(called.DeclaringType!))));

    /// <summary>Whether its results may depend on the attributes and names of the types that it handles.</summary>
    public bool ReadsMetadata => Steps.Any(step => step.Member is MethodInfo called && TypeShape.IsBaseLibrary(called.DeclaringType!)
        && (called.DeclaringType == typeof(JsonSerializer) || called.Name.StartsWith("GetCustomAttribute", StringComparison.Ordinal)));

    /// <summary>The assemblies in which other code fills or replaces a static field that this code reads.</summary>
    public IEnumerable<Assembly> OutsideWriters
    {
        get
        {
            FieldInfo[] statics =
            [
                .. Steps.Where(step => step.Name is "ldsfld" or "ldsflda").Select(step => (FieldInfo)step.Member!).Where(StaticWriters.MayChange),
            ];
            return statics is [] ? [] : statics.Select(each => each.DeclaringType!.Assembly).Append(_home).Distinct()
                .Where(assembly => StaticWriters.In(assembly, statics).Any(writer => !_methods.Keys.Any(writer.HasSameMetadataDefinitionAs)));
        }
    }

    /// <summary>Whether it may change members that its instructions do not name.</summary>
    public bool CallsUnknownCode => _methods.Any(each => each.Value is null or [])
        || Steps.Any(step => step.Member is MethodInfo { Name: "Invoke" or "DynamicInvoke" or "InvokeMember" or "SetValue" });

    public IEnumerable<FieldInfo> ReadFields => Steps.Where(step => step.Name is "ldfld" or "ldflda").Select(step => (FieldInfo)step.Member!);

    /// <summary>The methods and constructors of a type and its base types outside .NET.</summary>
    public static IEnumerable<MethodBase> MethodsOf(Type type) => TypeShape.Lineage(type).Where(each => !TypeShape.IsBaseLibrary(each))
        .SelectMany(each => each.GetMembers(TypeShape.Declared).OfType<MethodBase>().OrderBy(method => method.MetadataToken));

    /// <summary>The type itself, its type arguments and its items, as far as they lie outside .NET.</summary>
    public static IEnumerable<Type> OwnTypesIn(Type type) => type.HasElementType
        ? OwnTypesIn(type.GetElementType()!)
        : type.GenericTypeArguments.SelectMany(OwnTypesIn).Concat(TypeShape.IsBaseLibrary(type) || type.IsGenericParameter ? [] : [type]);

    /// <summary>Code that reads a reference may change the object behind it.</summary>
    public bool MayChange(FieldInfo field) => Steps.Any(step => step.Member is FieldInfo used && used.HasSameMetadataDefinitionAs(field)
        && (step.Name != "ldfld" || !(field.FieldType.IsValueType || field.FieldType == typeof(string))));

    private static string DigestOf(MethodBase method, CodeStep[]? steps)
    {
        // Any new build of its assembly may have changed a method that cannot be described.
        string digest = method.Module.ModuleVersionId.ToString();
        if (steps is not null)
        {
            _ = RoundTrip.Attempt(() => digest = Hash(method, steps));
        }

        return digest;
    }

    private static string Hash(MethodBase method, CodeStep[] steps) =>
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(CodeStep.NameOf(method) + CodePaths.Describe(method, steps))));

    private static IEnumerable<Type> TypesIn(CodeStep step) => step.Member switch
    {
        Type type => OwnTypesIn(type),
        FieldInfo field when !field.Name.StartsWith("<>", StringComparison.Ordinal) => OwnTypesIn(field.FieldType),
        MethodInfo { IsGenericMethod: true } method => method.GetGenericArguments().SelectMany(OwnTypesIn),
        _ => [],
    };

    /// <summary>An explicit implementation has the interface's name before its own.</summary>
    private static string ShortNameOf(MethodBase method) => method.Name[(method.Name.LastIndexOf('.') + 1)..];

    private static IEnumerable<MethodBase> CodeBehind(CodeStep step) => step.Member switch
    {
        { DeclaringType: { } owner } when TypeShape.IsBaseLibrary(owner) => [],

        // An object that is created here may be called through an interface.
        ConstructorInfo created when step.Name == "newobj" => MethodsOf(created.DeclaringType!).Where(each => each.IsVirtual).Prepend(created),
        MethodBase called => [called],
        FieldInfo { IsStatic: true, DeclaringType.TypeInitializer: { } initializer } => [initializer],

        // A factory creates its converter by reflection.
        Type type when type.IsAssignableTo(typeof(JsonConverter)) => MethodsOf(type),
        _ => [],
    };

    /// <summary>Generic code is read once, so its calls on a type parameter name no type. Its constraints say what it may call.</summary>
    private static IEnumerable<MethodBase> CodeOfTypeArguments(MethodBase called)
    {
        Type[] arguments = [.. called.DeclaringType?.GenericTypeArguments ?? [], .. called.IsGenericMethod ? called.GetGenericArguments() : []];
        Type[] parameters =
        [
            .. called.DeclaringType is { IsConstructedGenericType: true } owner ? owner.GetGenericTypeDefinition().GetGenericArguments() : [],
            .. called is MethodInfo { IsGenericMethod: true } generic ? generic.GetGenericMethodDefinition().GetGenericArguments() : [],
        ];
        return arguments.Zip(parameters)
            .Where(each => OwnTypesIn(each.First).Contains(each.First))
            .SelectMany(each => MethodsOf(each.First).Concat(each.First.GetMethods(Statics)).Where(method => IsAllowedBy(each.Second, method)));

        bool IsAllowedBy(Type parameter, MethodBase method) => method is ConstructorInfo { IsStatic: false }
            ? method.GetParameters() is [] && (called.DeclaringType == typeof(Activator)
                || parameter.GenericParameterAttributes.HasFlag(GenericParameterAttributes.DefaultConstructorConstraint))
            : parameter.GetGenericParameterConstraints().SelectMany(each => each.GetInterfaces().Append(each))
                .Any(constraint => constraint.GetMethods().Any(each => each.IsVirtual && each.Name == ShortNameOf(method)));
    }

    private void Read(MethodBase method)
    {
        CodeStep[] steps = method is ConstructorInfo { IsStatic: false } ? StepsOfConstructor(method) : CodeStep.AllOf(method);
        Add(steps.SelectMany(CodeBehind));
        Add(steps.SelectMany(TypesIn).Distinct().SelectMany(MethodsOf)
            .Where(each => CalledByLibrary.Contains(ShortNameOf(each), StringComparer.Ordinal)));
        if (method.GetCustomAttribute<StateMachineAttribute>() is { } iterator)
        {
            Add(MethodsOf(iterator.StateMachineType));
        }

        Add(steps.Where(step => step.Name != "call").Select(step => step.Member).OfType<MethodInfo>().Distinct().SelectMany(OverridesOf));
        Add(steps.Select(step => step.Member).OfType<MethodBase>().SelectMany(CodeOfTypeArguments));
        _methods[method] = steps;
    }

    /// <summary>Initializers come first. Each begins by loading the instance, cannot use it again, and ends by storing its field.</summary>
    private CodeStep[] StepsOfConstructor(MethodBase constructor)
    {
        CodeStep[] rest = CodeStep.AllOf(constructor);
        List<CodeStep> kept = [];
        while (rest is [var first, ..] && LoadsInstance(first) && Array.FindIndex(rest, 1, LoadsInstance) is > 0 and var next
            && rest[next - 1] is { Name: "stfld", Member: FieldInfo field })
        {
            kept.AddRange(_isUnread(field) ? [] : rest[..next]);
            rest = rest[next..];
        }

        return [.. kept, .. rest];

        static bool LoadsInstance(CodeStep step) => step is { Name: "ldarg", Instruction.Variable: 0 };
    }

    private IEnumerable<MethodBase> OverridesOf(MethodInfo method)
    {
        if (method is not { IsVirtual: true, IsFinal: false, DeclaringType: { IsSealed: false } owner } || TypeShape.IsBaseLibrary(owner))
        {
            return [];
        }

        return new[] { _home, owner.Assembly }.Distinct().SelectMany(assembly => assembly.GetTypes()).Where(owner.IsAssignableFrom)
            .SelectMany(MethodsOf).Where(each => each.IsVirtual && ShortNameOf(each) == method.Name);
    }

    private void Add(IEnumerable<MethodBase> methods)
    {
        foreach (MethodBase method in methods)
        {
            _methods.TryAdd(method, value: null);
        }
    }
}
