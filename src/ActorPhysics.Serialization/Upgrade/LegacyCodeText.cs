using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Upgrade;

/// <summary>
/// Describes the code behind an indexed member as release 0.4.0 does, so that its stamps are understood and it understands ours. It cannot change.
/// </summary>
internal static class LegacyCodeText
{
    private const int MaxMethods = 500;

    public static string OfConverters(StoredObject state, StoredProperty property, Type value)
    {
        MemberInfo[] declarations = [property.Member.Declaration!, property.Member.Type, value];
        return Of(MemberSources.ConvertersOf(state, property, declarations).SelectMany(ReachedCode.MethodsOf));
    }

    public static string OfOwner(StoredObject state, StoredProperty property)
    {
        IEnumerable<MethodBase> accessors = state.Properties.Where(each => !each.IsWritten || (each.Field is null && property.Field is null))
            .SelectMany(each => (each.Member.Declaration as PropertyInfo)?.GetAccessors(nonPublic: true) ?? []);
        MethodBase[] all = [.. ReachedCode.MethodsOf(state.Shape.Type)];
        MethodBase[] code = [.. accessors, .. all.Where(each => each.Name.EndsWith("OnDeserialized", StringComparison.Ordinal))];
        string members = string.Join(',', state.Properties.Select(each => each.Name));
        return code is [] ? "" : Of([.. code, .. all.OfType<ConstructorInfo>()]) + members;
    }

    private static string Of(IEnumerable<MethodBase> roots)
    {
        List<MethodBase> methods = [.. roots.Distinct()];
        var text = new StringBuilder();
        for (int i = 0; i < methods.Count; i++)
        {
            MethodBase method = methods[i];
            if (i >= MaxMethods || RoundTrip.Attempt(() => Describe(method, text, methods)) is not null)
            {
                // Any new build of its assembly may have changed it.
                text.Append(method.Module.ModuleVersionId);
            }
        }

        return text.ToString();
    }

    private static void Describe(MethodBase method, StringBuilder text, List<MethodBase> methods)
    {
        foreach (Instruction each in MethodCode.InstructionsOf(method).ToArray())
        {
            // Tokens are numbered anew in each build, so they are replaced by what they name.
            text.Append(each.Code.Name).Append(' ').Append(each.Code.OperandType switch
            {
                OperandType.InlineString => each.ResolveString(),
                OperandType.InlineTok => each.ResolveToken()?.Name,
                _ => each.Member is { } member ? $"{member.DeclaringType?.Name}.{member.Name}" : Convert.ToHexString(each.Operand.Span),
            });
            methods.AddRange([.. CodeBehind(each.Member).Except(methods)]);
        }

        if (method.GetCustomAttribute<StateMachineAttribute>() is { } iterator)
        {
            methods.AddRange([.. ReachedCode.MethodsOf(iterator.StateMachineType).Except(methods)]);
        }
    }

    private static IEnumerable<MethodBase> CodeBehind(MemberInfo? member) => member switch
    {
        { DeclaringType: { } owner } when TypeShape.IsBaseLibrary(owner) => [],

        // An object that is created here may be called through an interface.
        ConstructorInfo constructor => ReachedCode.MethodsOf(constructor.DeclaringType!).Where(each => each.IsVirtual).Prepend(constructor),
        MethodBase called => [called],
        FieldInfo { IsStatic: true, DeclaringType.TypeInitializer: { } initializer } => [initializer],
        _ => [],
    };
}
