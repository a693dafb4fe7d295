using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Text.RegularExpressions;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>An IL instruction without what the rest of the build decides: short forms, tokens and the numbers in generated names.</summary>
internal sealed partial record CodeStep(Instruction Instruction, string Name, string Operand, MemberInfo? Member)
{
    [GeneratedRegex(@"(?<=__|__DisplayClass|\|)\d+", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: -1)]
    private static partial Regex MemberOrdinal { get; }

    public static CodeStep[] AllOf(MethodBase method) => [.. MethodCode.InstructionsOf(method).Select(Of)];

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

    private static CodeStep Of(Instruction instruction)
    {
        OpCode code = instruction.Code;
        MemberInfo? member = code == OpCodes.Ldtoken ? instruction.ResolveToken() : instruction.Member;
        string name = code.Name!.EndsWith(".s", StringComparison.Ordinal) ? code.Name[..^2] : code.Name;
        return name.Split('.')[0] switch
        {
            ("ldloc" or "ldloca" or "stloc" or "ldarg" or "ldarga" or "starg") and var stem =>
                new(instruction, stem, stem[2..5] + instruction.Variable.ToString(CultureInfo.InvariantCulture), Member: null),
            "ldstr" => new(instruction, name, instruction.ResolveString(), Member: null),
            "callvirt" when member is MethodBase { IsVirtual: false } => new(instruction, "call", NameOf(member), member),
            _ => new(instruction, name, member is null ? Convert.ToHexString(instruction.Operand.Span) : NameOf(member), member),
        };
    }
}
