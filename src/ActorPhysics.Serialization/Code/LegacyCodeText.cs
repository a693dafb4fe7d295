using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines.Captures;
using ActorPhysics.Entities.Storage;
using ActorPhysics.Wire.Machines.Json;

namespace ActorPhysics.Entities.Migration;

/// <summary>
/// Describes the code behind an indexed member as release 0.4.0 does, so that its stamps are understood and it understands ours. It cannot change.
/// </summary>
internal static class LegacyCodeText
{
    private const int MaxMethods = 500;

    public static string OfConverters(StoredObject state, StoredProperty property, Type value)
    {
        MemberInfo[] declarations = [property.Member.Declaration!, property.Member.Type, value];
        IEnumerable<Type> converters = declarations.SelectMany(each => each.GetCustomAttributes<JsonConverterAttribute>())
            .Select(attribute => attribute.ConverterType ?? attribute.GetType());
        bool isOwnCollection = state.Types.Contract.ShapeOf(property.Member.Type).Kind == ShapeKind.Enumerable;
        return Of(converters.Concat(isOwnCollection ? [property.Member.Type] : []).SelectMany(ReachedCode.MethodsOf));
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
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Instruction[] code = [.. MethodCode.InstructionsOf(method)];
        for (int i = 0; i < code.Length; i++)
        {
            // Tokens are numbered anew in each build, so they are replaced by what they name.
            ReadOnlySpan<byte> operand = body.AsSpan((code[i].Offset + code[i].Code.Size)..(i + 1 < code.Length ? code[i + 1].Offset : body.Length));
            text.Append(code[i].Code.Name).Append(' ').Append(code[i].Code.OperandType switch
            {
                OperandType.InlineString => method.Module.ResolveString(BitConverter.ToInt32(operand)),
                OperandType.InlineTok => ResolveToken(method, BitConverter.ToInt32(operand)),
                _ => code[i].Member is { } member ? $"{member.DeclaringType?.Name}.{member.Name}" : Convert.ToHexString(operand),
            });
            methods.AddRange([.. CodeBehind(code[i].Member).Except(methods)]);
        }

        if (method.GetCustomAttribute<StateMachineAttribute>() is { } iterator)
        {
            methods.AddRange([.. ReachedCode.MethodsOf(iterator.StateMachineType).Except(methods)]);
        }
    }

    private static string? ResolveToken(MethodBase method, int token) => method.Module
        .ResolveMember(token, method.DeclaringType?.GetGenericArguments(), method.IsGenericMethod ? method.GetGenericArguments() : null)?.Name;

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
