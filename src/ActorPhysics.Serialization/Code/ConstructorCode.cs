using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>What the IL of a type's constructors tells.</summary>
internal static class ConstructorCode
{
    private static readonly ConcurrentDictionary<Type, bool> UsingMembers = new();

    /// <summary>Whether they do more with the members than assign them, such as subscribe to an event or make a view.</summary>
    public static bool UsesMembers(Type type) => UsingMembers.GetOrAdd(type, static type => TypeShape.Lineage(type)
        .Where(each => !TypeShape.IsBaseLibrary(each)).SelectMany(ConstructorsOf).SelectMany(MethodCode.Of)
        .Any(each => each.Member.DeclaringType?.IsAssignableFrom(type) == true && (each.Code == OpCodes.Ldfld || IsMethodOrGetter(each.Member))));

    /// <summary>A constructor that gives the field an initial value without any of its arguments; null if there is none.</summary>
    public static ConstructorInfo? InitializerOf(FieldInfo field) => ConstructorsOf(field.DeclaringType!).FirstOrDefault(constructor =>
    {
        // Initializers come before the call of the base constructor, and each begins by loading the instance.
        Instruction[] code = [.. MethodCode.InstructionsOf(constructor).TakeWhile(each => !IsBaseCall(each))];
        int store = Array.FindIndex(code, each => each.Code == OpCodes.Stfld && each.Member!.HasSameMetadataDefinitionAs(field));
        return store >= 0 && code[..store].Last(each => each.Code.Name!.StartsWith("ldarg", StringComparison.Ordinal)).Code == OpCodes.Ldarg_0;
    });

    /// <summary>Whether the constructor does nothing but store each argument in its own member, as that of a positional record does.</summary>
    public static bool OnlyAssigns(TypeShape shape)
    {
        var constructor = (ConstructorInfo)shape.Info!.ConstructorAttributeProvider!;
        Instruction[] code = RoundTrip.OrNull(() => MethodCode.InstructionsOf(constructor).ToArray()) ?? [];
        for (int position = 0; position < constructor.GetParameters().Length; position++, code = code[3..])
        {
            if (code is not [var self, var argument, { Code.Name: "stfld" } store, ..] || !Loads(self, 0) || !Loads(argument, position + 1)
                || Array.Find(shape.Fields, field => field.Field == store.Member)?.Property?.AssociatedParameter?.Position != position)
            {
                return false;
            }
        }

        code = code is [{ Code.Name: "ldarg.0" }, { Code.Name: "call" }, .. var afterBase] ? afterBase : code;
        return code.SkipWhile(each => each.Code == OpCodes.Nop).ToArray() is [{ Code.Name: "ret" }];
    }

    private static bool Loads(Instruction instruction, int argument) =>
        instruction.Code.Name!.StartsWith("ldarg.", StringComparison.Ordinal) && instruction.Variable == argument;

    /// <summary>Without the copy constructor of a record.</summary>
    private static IEnumerable<ConstructorInfo> ConstructorsOf(Type type) =>
        type.GetConstructors(TypeShape.Declared).Where(each => each.GetParameters() is not [var only] || only.ParameterType != type);

    private static bool IsMethodOrGetter(MemberInfo member) => member is MethodInfo { IsStatic: false }
        && member.DeclaringType != typeof(object) && !member.Name.StartsWith("set_", StringComparison.Ordinal);

    private static bool IsBaseCall(Instruction instruction) =>
        instruction.Code == OpCodes.Call && instruction.Member is ConstructorInfo { DeclaringType.IsValueType: false };
}
