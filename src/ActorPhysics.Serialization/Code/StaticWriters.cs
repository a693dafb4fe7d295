using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>Finds the code that gives a static field its value after the initializer, as a program does that fills a table at its start.</summary>
internal static class StaticWriters
{
    private static readonly string[] Mutators = ["Add", "AddRange", "AddOrUpdate", "TryAdd", "Insert", "Remove", "TryRemove", "Clear", "UnionWith"];

    public static bool MayChange(FieldInfo field) =>
        !TypeShape.IsBaseLibrary(field.DeclaringType!)
        && !field.DeclaringType!.IsDefined(typeof(CompilerGeneratedAttribute))
        && (!field.IsInitOnly || !(field.FieldType.IsValueType || field.FieldType == typeof(string)));

    /// <summary>The methods that assign one of the fields, or that load it and change an object of its type.</summary>
    public static IEnumerable<MethodBase> In(Assembly assembly, FieldInfo[] fields)
    {
        List<MethodBase> writers = [];
        _ = RoundTrip.Attempt(() => writers.AddRange(MethodCode.MethodsIn(assembly).Where(method => Writes(method, fields))));
        return writers;
    }

    private static bool Writes(MethodBase method, FieldInfo[] fields)
    {
        // Resolving the tokens of a whole application would slow its start.
        FieldInfo[] named = Array.FindAll(fields, field =>
            field.Module != method.Module || field.DeclaringType!.IsGenericType || MethodCode.HasTokenOf(method, field));
        Instruction[] code = [];
        _ = RoundTrip.Attempt(() => code = named is [] ? [] : [.. MethodCode.InstructionsOf(method)]);
        return named.Any(field => code.Any(each => each.Member is FieldInfo used && used.HasSameMetadataDefinitionAs(field)
            && (each.Code == OpCodes.Stsfld || code.Any(other => Changes(other, field.FieldType)))));
    }

    private static bool Changes(Instruction instruction, Type type) => type.IsArray
        ? instruction.Code.Name!.StartsWith("stelem", StringComparison.Ordinal)
        : instruction.Member is MethodInfo { IsStatic: false } called && called.DeclaringType!.IsAssignableFrom(type)
            && (Mutators.Contains(called.Name, StringComparer.Ordinal) || called.Name.StartsWith("set_", StringComparison.Ordinal));
}
