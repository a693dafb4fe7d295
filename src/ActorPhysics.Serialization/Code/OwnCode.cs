using System.Reflection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>What the IL of a method tells, together with that of the methods of its own class that it uses.</summary>
internal static class OwnCode
{
    private static readonly Type[] Arithmetic = [typeof(decimal), typeof(Math), typeof(MathF), typeof(TimeSpan)];

    public static MemberInfo[] MembersUsedBy(MethodBase? start)
    {
        List<MemberInfo> used = start is null ? [] : [start];
        for (int i = 0; i < used.Count; i++)
        {
            if (used[i] is MethodBase method && IsOwn(method, start!))
            {
                used.AddRange([.. MethodCode.Of(method).Select(each => each.Member).Except(used)]);
            }
        }

        return [.. used];
    }

    public static bool Subscribes(MethodBase? method) =>
        MembersUsedBy(method).Any(each => each is MethodInfo { IsSpecialName: true } && each.Name.StartsWith("add_", StringComparison.Ordinal));

    /// <summary>Whether the getter surely gives the same result for the same stored fields. One that reads a clock or a setting does not.</summary>
    public static bool DependsOnlyOn(MethodInfo getter, FieldShape[] stored) => MembersUsedBy(getter).All(used => used switch
    {
        FieldInfo field => field.DeclaringType == typeof(decimal)
            || stored.Any(each => !each.IsConverted && each.Field.HasSameMetadataDefinitionAs(field)),
        MethodBase method when IsOwn(method, getter) => !method.IsVirtual || method.IsFinal || method == getter,
        MethodBase method => Arithmetic.Contains(method.DeclaringType) && method.Name is not ("ToString" or "Parse" or "TryParse"),
        _ => true,
    });

    private static bool IsOwn(MethodBase method, MethodBase start) =>
        method.DeclaringType is { } type && type.IsAssignableFrom(start.DeclaringType) && !TypeShape.IsBaseLibrary(type);
}
