using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Text.RegularExpressions;
using ActorPhysics.Actors.StateMachines.Captures;
using ActorPhysics.Wire.Machines.Json;

namespace ActorPhysics.Entities.Migration;

/// <summary>An IL instruction without what the rest of the build decides: short forms, tokens and the numbers in generated names.</summary>
internal sealed partial record CodeStep(Instruction Instruction, string Name, string Operand, MemberInfo? Member)
{
    [GeneratedRegex(@"(?<=__|__DisplayClass|\|)\d+", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: -1)]
    private static partial Regex MemberOrdinal { get; }

    public static CodeStep[] AllOf(MethodBase method)
    {
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Instruction[] code = [.. MethodCode.InstructionsOf(method)];
        int[] ends = [.. code.Skip(1).Select(each => each.Offset), body.Length];
        return [.. code.Select((each, i) => Of(method, each, body[(each.Offset + each.Code.Size)..ends[i]]))];
    }

    public static string NameOf(MemberInfo? member) => member switch
    {
        null => "",
        Type type => WithoutOrdinals(TypeShape.NameOf(type)),
        MethodBase method => $"{NameOf(method.DeclaringType)}.{WithoutOrdinals(method.Name)}({string.Join(',', TypesIn(method).Select(NameOf))})",
        _ => $"{NameOf(member.DeclaringType)}.{WithoutOrdinals(member.Name)}",
    };

    private static IEnumerable<Type> TypesIn(MethodBase method) =>
    [
        .. method.IsGenericMethod ? method.GetGenericArguments() : [],
        .. method.GetParameters().Select(each => each.ParameterType),
        (method as MethodInfo)?.ReturnType ?? typeof(void),
    ];

    private static string WithoutOrdinals(string name) => name.Contains('<', StringComparison.Ordinal) ? MemberOrdinal.Replace(name, "") : name;

    private static CodeStep Of(MethodBase method, Instruction instruction, byte[] operand)
    {
        OpCode code = instruction.Code;
        Type[]? typeArguments = method.IsGenericMethod ? method.GetGenericArguments() : null;
        MemberInfo? member = code == OpCodes.Ldtoken
            ? method.Module.ResolveMember(BitConverter.ToInt32(operand), method.DeclaringType?.GetGenericArguments(), typeArguments)
            : instruction.Member;
        string name = code.Name!.EndsWith(".s", StringComparison.Ordinal) ? code.Name[..^2] : code.Name;
        return name.Split('.')[0] switch
        {
            ("ldloc" or "ldloca" or "stloc" or "ldarg" or "ldarga" or "starg") and var stem =>
                new(instruction, stem, stem[2..5] + instruction.Variable.ToString(CultureInfo.InvariantCulture), Member: null),
            "ldstr" => new(instruction, name, method.Module.ResolveString(BitConverter.ToInt32(operand)), Member: null),
            "callvirt" when member is MethodBase { IsVirtual: false } => new(instruction, "call", NameOf(member), member),
            _ => new(instruction, name, member is null ? Convert.ToHexString(operand) : NameOf(member), member),
        };
    }
}
