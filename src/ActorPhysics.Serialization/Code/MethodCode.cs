using System.Reflection;
using System.Reflection.Emit;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>Decodes the IL of users' methods. No other class reads their bytes.</summary>
internal static class MethodCode
{
    private static readonly Dictionary<short, OpCode> ByValue =
        typeof(OpCodes).GetFields().Select(each => each.GetValue(null)).OfType<OpCode>().ToDictionary(code => code.Value);

    /// <summary>The instructions that name a field, a method or a type.</summary>
    public static IEnumerable<(OpCode Code, MemberInfo Member)> Of(MethodBase method) =>
        InstructionsOf(method).Where(each => each.Member is not null).Select(each => (each.Code, each.Member!));

    public static IEnumerable<Instruction> InstructionsOf(MethodBase method)
    {
        byte[] body = BodyOf(method);
        int end = 0;
        while (end < body.Length)
        {
            int offset = end;
            OpCode code = ByValue[body[offset] == 0xFE ? unchecked((short)(0xFE00 | body[offset + 1])) : body[offset]];
            int at = offset + code.Size;
            int next = end = at + code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(body, at)),
                _ => 4,
            };
            var instruction = new Instruction(method, offset, code, body.AsMemory(at..next), Targets: []);
            yield return code.OperandType switch
            {
                OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineType =>
                    instruction with { Member = instruction.ResolveToken() },
                OperandType.ShortInlineBrTarget => instruction with { Targets = [next + unchecked((sbyte)body[at])] },
                OperandType.InlineBrTarget => instruction with { Targets = [next + BitConverter.ToInt32(body, at)] },
                OperandType.InlineSwitch => instruction with { Targets = [.. Enumerable.Range(1, BitConverter.ToInt32(body, at)).Select(each => next + BitConverter.ToInt32(body, at + (4 * each)))] },
                OperandType.ShortInlineVar => instruction with { Variable = body[at] },
                OperandType.InlineVar => instruction with { Variable = BitConverter.ToUInt16(body, at) },
                _ => instruction with { Variable = code.Name![^1] - '0' },
            };
        }
    }

    public static IEnumerable<MethodBase> MethodsIn(Assembly assembly) =>
        assembly.GetTypes().SelectMany(type => type.GetMembers(TypeShape.Declared | BindingFlags.Static)).OfType<MethodBase>();

    /// <summary>A quick test, without resolving anything, whether a method may name a field of its own module.</summary>
    public static bool HasTokenOf(MethodBase method, FieldInfo field) => BodyOf(method).IndexOf(BitConverter.GetBytes(field.MetadataToken)) >= 0;

    private static byte[] BodyOf(MethodBase method) => method.GetMethodBody()?.GetILAsByteArray() ?? [];
}

/// <param name="Targets">The offsets that it may branch to.</param>
internal readonly record struct Instruction(MethodBase Method, int Offset, OpCode Code, ReadOnlyMemory<byte> Operand, int[] Targets)
{
    public MemberInfo? Member { get; init; }

    /// <summary>The number of the argument or local variable, if it names one.</summary>
    public int Variable { get; init; }

    /// <summary>The string that <c>ldstr</c> loads.</summary>
    public string ResolveString() => Method.Module.ResolveString(BitConverter.ToInt32(Operand.Span));

    public MemberInfo? ResolveToken() => Method.Module.ResolveMember(
        BitConverter.ToInt32(Operand.Span),
        Method.DeclaringType?.GetGenericArguments(),
        Method.IsGenericMethod ? Method.GetGenericArguments() : null);
}
