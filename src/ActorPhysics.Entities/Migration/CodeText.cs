using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Actors.StateMachines.Captures;
using ActorPhysics.Wire.Machines.Json;

namespace ActorPhysics.Entities.Migration;

/// <summary>Describes methods and all that they call outside .NET. The text changes with their code, and not with the rest of the build.</summary>
internal static class CodeText
{
    private const int MaxMethods = 500;

    public static string Of(IEnumerable<MethodBase> roots)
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

    /// <summary>The methods and constructors of a type and its base types outside .NET.</summary>
    public static IEnumerable<MethodBase> MethodsOf(Type type) => TypeShape.Lineage(type).Where(each => !TypeShape.IsBaseLibrary(each))
        .SelectMany(each => each.GetMembers(TypeShape.Declared).OfType<MethodBase>().OrderBy(method => method.MetadataToken));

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
            methods.AddRange([.. MethodsOf(iterator.StateMachineType).Except(methods)]);
        }
    }

    private static string? ResolveToken(MethodBase method, int token) => method.Module
        .ResolveMember(token, method.DeclaringType?.GetGenericArguments(), method.IsGenericMethod ? method.GetGenericArguments() : null)?.Name;

    private static IEnumerable<MethodBase> CodeBehind(MemberInfo? member) => member switch
    {
        { DeclaringType: { } owner } when TypeShape.IsBaseLibrary(owner) => [],

        // An object that is created here may be called through an interface.
        ConstructorInfo constructor => MethodsOf(constructor.DeclaringType!).Where(each => each.IsVirtual).Prepend(constructor),
        MethodBase called => [called],
        FieldInfo { IsStatic: true, DeclaringType.TypeInitializer: { } initializer } => [initializer],
        _ => [],
    };
}
